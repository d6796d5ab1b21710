// This file creates a log, and opens one: it checks the files that a replay has found, and prepares them for writing.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/codec/configuration_codec.h"
#include "runtime/storage/segments/blocks.h"
#include "runtime/storage/segments/segment_pool.h"
#include "runtime/storage/wal/log.h"
#include "runtime/storage/wal/newest_segment.h"

namespace lockstep::runtime {
namespace {

using segments::kBlockBytes;
using segments::RoundUpToBlock;

SegmentPaths PathsIn(const std::string& directory) {
  return {directory, [](const std::string& in, uint32_t number) { return absl::StrCat(in, "/", SegmentName(number)); },
          [](const std::string& in, uint32_t number) { return absl::StrCat(in, "/", SpareName(number)); }};
}

// Returns the used bytes of the log's last block. They will be written again, so this second read is verified too.
absl::StatusOr<std::string> ReadTail(const File& file, const std::string& path, const SegmentHeader& header,
                                     LogAddress end, uint32_t chain) {
  std::string bytes(end.offset, '\0');
  const auto read = file.Read(0, bytes);
  if (!read.ok()) return read.status();
  const SharedBytes content(std::move(bytes));
  const auto found = DecodeSegmentHeader(content.view());
  uint64_t offset = found.ok() && *found == header && *read == end.offset ? kSegmentHeaderBytes : 0;
  uint32_t crc = 0;
  while (offset != 0 && offset < end.offset) {
    const auto decoded = DecodeRecord(content, offset, header.salt, header.segment);
    if (!decoded.has_value()) break;
    crc = decoded->crc;
    offset += decoded->bytes;
  }
  if (offset != end.offset || crc != chain) {
    return absl::DataLossError(absl::StrCat(path, ", offset ", offset, ": a second read gives other bytes than the ",
                                            "first: start again, and replace the device if that does not help"));
  }
  return std::string(content.view().substr(segments::RoundDownToBlock(end.offset)));
}

// A segment gets its name only once it is preallocated, so no crash can shorten it. Without this check the records
// that a truncation has removed would pass for a torn tail.
absl::Status CheckNotTruncated(const std::string& path, uint64_t size, const Replayed& replayed, uint32_t segment) {
  const auto recorded = replayed.file_bytes.find(segment);
  const uint64_t least = std::max(kBlockBytes, recorded == replayed.file_bytes.end() ? 0 : recorded->second);
  if (size >= least && size % kBlockBytes == 0) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(path, " has been truncated to ", size,
                                          " bytes, and may have lost acknowledged entries. Put the complete file back, "
                                          "or replace this node as if it had lost its disk"));
}

// Refuses a log whose records end before the segment `newest`.
absl::Status CheckHasSegment(const std::string& directory, const Replayed& replayed, uint32_t newest) {
  if (newest <= replayed.end.segment) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(directory, "/", SegmentName(newest),
                                          " is missing or has lost its records, which may have been acknowledged. Put "
                                          "the file back, or replace this node as if it had lost its disk"));
}

}  // namespace

absl::Status WriteAheadLog::Create(Files& files, Entropy& entropy, const WriteAheadLogOptions& options,
                                   const ConfigurationEntry& configuration) {
  if (absl::Status status = files.MakeDirectory(options.directory); !status.ok()) return status;
  const auto names = files.List(options.directory);
  if (!names.ok()) return names.status();
  const std::string name = SegmentName(1);
  if (std::find(names->begin(), names->end(), name) != names->end()) {
    return absl::AlreadyExistsError(absl::StrCat(options.directory, " holds a log already"));
  }
  if (absl::Status status = ForgetNewestSegment(files, options.directory); !status.ok()) return status;
  const SegmentHeader header{static_cast<uint32_t>(entropy.Draw()), 1, options.identity};
  Record begin;
  begin.type = RecordType::kBegin;
  begin.payload = MakePayload(SharedBytes(EncodeConfiguration(configuration)));
  const uint64_t bytes = RoundUpToBlock(
      std::max(options.segment_bytes, kSegmentHeaderBytes + EncodedBytes(begin) + 2 * kRecordHeaderBytes));
  std::string content = EncodeSegmentHeader(header, bytes);
  EncodeRecordHead(begin, {header.salt, {1, kSegmentHeaderBytes}, 0}, content);
  content += begin.payload.bytes.view();
  return CreateSegment(files, PathsIn(options.directory), 1, bytes, content);
}

absl::StatusOr<WriteAheadLog::Opened> WriteAheadLog::Open(Files& files, const WriteAheadLogOptions& options) {
  auto replayed = ReplayLog(files, options.directory, options.identity);
  if (!replayed.ok()) return replayed.status();
  const auto newest = ReadNewestSegment(files, options.directory, replayed->salt);
  if (!newest.ok()) return newest.status();
  if (absl::Status status = CheckHasSegment(options.directory, *replayed, *newest); !status.ok()) return status;
  Opened opened;
  opened.report = {replayed->segments.size(), replayed->bytes, replayed->torn_bytes, replayed->end, replayed->garbage};
  opened.stored = replayed->index.ToStoredLog();
  opened.log = std::unique_ptr<WriteAheadLog>(new WriteAheadLog(files, options, *replayed));
  if (absl::Status status = opened.log->OpenSegments(*replayed); !status.ok()) return status;
  // The last process may not have synced this file. A full disk must not prevent a start, however.
  const absl::Status saved = SaveNewestSegment(files, options.directory, replayed->salt, replayed->end.segment);
  if (!saved.ok() && !absl::IsResourceExhausted(saved)) return saved;
  opened.log->Rest();
  if (!opened.log->pool_->HasNext()) opened.log->PrepareNext(options.segment_bytes);
  auto record = OpenNewestSegment(files, options.directory);
  if (!record.ok() && !absl::IsNotFound(record.status())) return record.status();
  if (record.ok()) opened.log->newest_ = *std::move(record);
  return opened;
}

WriteAheadLog::WriteAheadLog(Files& files, WriteAheadLogOptions options, Replayed replayed)
    : files_(files),
      options_(std::move(options)),
      salt_(replayed.salt),
      index_(std::move(replayed.index)),
      pool_(std::make_unique<SegmentPool>(files, PathsIn(options_.directory),
                                          options_.spare_segments_max * RoundUpToBlock(options_.segment_bytes),
                                          [this](const absl::Status& status) { Prepared(status); })),
      synced_{replayed.end, replayed.chain},
      end_(synced_) {}

WriteAheadLog::~WriteAheadLog() { lifetime_.End(); }

absl::Status WriteAheadLog::OpenSegments(const Replayed& replayed) {
  for (const uint32_t number : replayed.segments) {
    auto file = files_.Open(PathOf(number), OpenMode::kReadWrite);
    if (!file.ok()) return file.status();
    const auto size = (*file)->Size();
    if (!size.ok()) return size.status();
    if (absl::Status status = CheckNotTruncated(PathOf(number), *size, replayed, number); !status.ok()) return status;
    segments_[number] = {*std::move(file), *size};
  }
  File& current = *segments_.rbegin()->second.file;
  const uint32_t number_of_current = segments_.rbegin()->first;
  absl::Status status = pool_->sealer().Resume(current, PathOf(number_of_current), {salt_, number_of_current},
                                               replayed.rewrite_content, replayed.end.offset, replayed.wipe.end);
  if (!status.ok()) return status;
  auto tail = ReadTail(current, PathOf(number_of_current), {salt_, number_of_current, options_.identity}, end_.address,
                       end_.chain);
  if (!tail.ok()) return tail.status();
  tail_ = *std::move(tail);
  // A preallocated segment is kept only if it directly follows the current one.
  SegmentPool::Segment next{replayed.end.segment + 1, 0, nullptr};
  std::vector<std::string> useless = replayed.garbage;
  for (const uint32_t number : replayed.prepared) {
    auto file = files_.Open(PathOf(number), OpenMode::kReadWrite);
    if (!file.ok()) return file.status();
    const auto size = (*file)->Size();
    if (!size.ok()) return size.status();
    if (status = CheckNotTruncated(PathOf(number), *size, replayed, number); !status.ok()) return status;
    const bool usable = number == next.number && *size >= options_.segment_bytes;
    if (usable) {
      // Its name may not be on disk yet.
      if (status = files_.SyncDirectory(options_.directory); !status.ok()) return status;
      next = {number, *size, *std::move(file)};
    } else {
      useless.push_back(SegmentName(number));
    }
  }
  pool_->Start(std::move(next));
  // The highest number is removed first, because after a crash the log would seem to begin behind a gap.
  std::sort(useless.begin(), useless.end(), std::greater<>());
  for (const std::string& name : useless) {
    if (status = files_.Remove(absl::StrCat(options_.directory, "/", name)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

std::string WriteAheadLog::PathOf(uint32_t segment) const {
  return absl::StrCat(options_.directory, "/", SegmentName(segment));
}

}  // namespace lockstep::runtime
