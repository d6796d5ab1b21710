#include "extras/groups/shared_log/recovery.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/storage/segments/seal.h"
#include "runtime/storage/wal/newest_segment.h"

namespace lockstep::runtime::shared_log {
namespace {

constexpr uint64_t kOpeningBytes = kFileHeaderBytes + kFrameHeaderBytes;
constexpr uint64_t kComparedBytes = 256 << 10;
constexpr char kAdvice[] =
    "; this process may have acknowledged the lost data, so it must not start without it: restore the intact file, "
    "or remove its data and start it with the next incarnation";

LogAddress AddressOf(uint32_t segment, uint64_t offset) { return {segment, static_cast<uint32_t>(offset)}; }

class Recovery {
 public:
  Recovery(Files& files, const SharedLogOptions& options, LiveIndex& index)
      : files_(files), options_(options), index_(index) {}

  absl::StatusOr<RecoveredFiles> Run() {
    absl::Status status = ListFiles();
    if (status.ok()) status = FindEnd();
    if (status.ok()) status = CheckBehindEnd();
    if (status.ok()) status = CheckExtent();
    if (status.ok()) status = CheckNewest();
    if (status.ok()) status = ReplayChain();
    if (!status.ok()) return status;
    if (status = index_.FinishReplay(); !status.ok()) {
      return absl::DataLossError(absl::StrCat(options_.directory, ": ", status.message(), kAdvice));
    }
    return std::move(result_);
  }

 private:
  std::string PathOf(uint32_t segment) const { return FilePath(options_.directory, kSegmentPrefix, segment); }

  absl::Status Damaged(LogAddress at, absl::string_view what) const {
    return absl::DataLossError(absl::StrCat(PathOf(at.segment), ", offset ", at.offset, ": ", what, kAdvice));
  }

  absl::Status ListFiles() {
    const auto names = files_.List(options_.directory);
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {
      if (const auto number = NumberInFileName(name, kSegmentPrefix); number.value_or(0) != 0) {
        result_.segments[*number] = {};
      } else if (NumberInFileName(name, kSparePrefix).has_value()) {
        result_.garbage.push_back(absl::StrCat(options_.directory, "/", name));
      }
    }
    if (!result_.segments.empty()) return absl::OkStatus();
    return absl::NotFoundError(absl::StrCat(options_.directory, " holds no shared log"));
  }

  // Reads up to `bytes_max` from the start of a segment, and records the file's size. Set `twice` where an invalid
  // frame would be treated as a torn write. The bytes are then read twice, so that a transient read error cannot
  // truncate acknowledged records.
  absl::StatusOr<SharedBytes> Read(uint32_t segment, uint64_t bytes_max, bool twice) {
    const auto file = files_.Open(PathOf(segment), OpenMode::kRead);
    if (!file.ok()) return file.status();
    const auto size = (*file)->Size();
    if (!size.ok()) return size.status();
    // An invalid size means damage rather than a crash, because a segment file gets its final name only once it is
    // fully preallocated.
    if (*size == 0 || *size % kBlockBytes != 0 || *size > kFileBytesMax) {
      return Damaged({segment, 0}, absl::StrCat("the file has been truncated or extended to ", *size, " bytes"));
    }
    result_.segments[segment].file_bytes = *size;
    const uint64_t bytes = std::min(*size, bytes_max);
    std::shared_ptr<char[]> block = std::make_unique_for_overwrite<char[]>(bytes);
    const auto read = (*file)->Read(0, {block.get(), bytes});
    if (!read.ok()) return read.status();
    const SharedBytes content(block, block.get(), *read);
    std::string again;
    for (uint64_t at = 0; twice && at < content.size(); at += kComparedBytes) {
      again.assign(std::min(kComparedBytes, content.size() - at), '\0');
      if (const auto reread = (*file)->Read(at, again); !reread.ok()) return reread.status();
      if (again == content.view().substr(at, again.size())) continue;
      return absl::DataLossError(
          absl::StrCat(PathOf(segment), ", offset ", at, ": a second read returned different bytes ",
                       "than the first: start again, and replace the device if that does not help"));
    }
    return content;
  }

  // Returns the segment's header, or nothing if the log has not started to use the segment. An unused segment in a
  // recycled file still has a header with the file's previous segment number.
  absl::StatusOr<std::optional<FileHeader>> HeaderOf(uint32_t segment, const SharedBytes& content) const {
    const auto header = DecodeFileHeader(content.view());
    if (absl::IsFailedPrecondition(header.status())) {
      return absl::FailedPreconditionError(absl::StrCat(PathOf(segment), ": ", header.status().message()));
    }
    if (!header.ok() || header->segment != segment) return std::nullopt;
    if (header->cluster != options_.cluster || header->process != options_.process) {
      return absl::FailedPreconditionError(absl::StrFormat(
          "%s belongs to process %s of cluster %016x, but this is process %s of cluster %016x: check the directory and "
          "the ids",
          PathOf(segment), ToString(header->process), header->cluster, ToString(options_.process), options_.cluster));
    }
    if (const uint64_t size = result_.segments.at(segment).file_bytes; size < header->file_bytes) {
      return Damaged({segment, 0}, absl::StrCat("the file has been truncated to ", size, " bytes"));
    }
    return *header;
  }

  // Finds the end of the log, which is in the highest-numbered segment that starts with a complete frame.
  absl::Status FindEnd() {
    for (auto at = result_.segments.rbegin(); at != result_.segments.rend(); ++at) {
      const uint32_t segment = at->first;
      auto content = Read(segment, kOpeningBytes, true);
      if (!content.ok()) return content.status();
      const auto header = HeaderOf(segment, *content);
      if (!header.ok()) return header.status();
      if (!header->has_value()) continue;
      result_.salt = (*header)->salt;
      content = Read(segment, kFileBytesMax, true);
      if (!content.ok()) return content.status();
      if (absl::Status status = FindLastFrame(segment, *content); !status.ok()) return status;
      if (result_.end.segment == 0) continue;
      last_content_ = *std::move(content);
      const LogAddress proven = result_.last_frame.synced;
      const uint64_t from = proven.segment == segment ? proven.offset / kBlockBytes * kBlockBytes : 0;
      result_.unproven = last_content_.view().substr(from, result_.end.offset - from);
      return absl::OkStatus();
    }
    return Damaged({result_.segments.begin()->first, 0}, "neither this segment nor a later one has a valid start");
  }

  absl::Status FindLastFrame(uint32_t segment, const SharedBytes& content) {
    for (LogAddress at = AddressOf(segment, kFileHeaderBytes);;) {
      const auto frame = DecodeFrameHeader(content.view(), result_.salt, at);
      if (!frame.has_value()) return absl::OkStatus();
      if (result_.end.segment != 0 && frame->previous_crc != result_.last_frame.crc) return absl::OkStatus();
      const auto records = DecodeFrameRecords(content, at.offset, *frame);
      if (absl::IsDataLoss(records.status())) return absl::OkStatus();
      if (!records.ok()) return Damaged(at, records.status().message());
      if (frame->synced > at || frame->first_segment == 0 || frame->first_segment > segment) {
        return Damaged(at, "the frame contradicts its own position");
      }
      at.offset += frame->bytes;
      result_.last_frame = *frame;
      result_.end = at;
    }
  }

  // Checks the data after the last valid frame, which is normally a torn write. It is reported as corruption if it
  // contains a frame whose header shows that the log had been synced beyond that last valid frame, or if its seal
  // shows that it is not torn.
  absl::Status CheckBehindEnd() {
    const LogAddress end = result_.end;
    for (auto at = result_.segments.find(end.segment); at != result_.segments.end(); ++at) {
      const uint32_t segment = at->first;
      const bool is_last = segment == end.segment;
      if (absl::Status status = is_last ? absl::OkStatus() : CheckUnneeded(segment); !status.ok()) return status;
      const auto content = is_last ? last_content_ : Read(segment, kFileBytesMax, true);
      if (!content.ok()) return content.status();
      const auto header = DecodeFileHeader(content->view());
      const bool is_begun = header.ok() && header->segment == segment;
      const uint64_t valid_bytes = is_last ? end.offset : 0;
      uint64_t torn_end = valid_bytes;
      for (uint64_t offset = is_last ? end.offset : kFileHeaderBytes; offset < content->size(); offset += 8) {
        const auto frame = DecodeFrameHeader(content->view(), result_.salt, AddressOf(segment, offset));
        if (!frame.has_value()) continue;
        if (frame->synced > end) {
          const bool is_earlier = frame->synced.segment == end.segment;
          return Damaged(is_earlier ? end : LogAddress{frame->synced.segment, 0},
                         absl::StrCat("there is no valid frame, but the one at offset ", offset, " of ",
                                      PathOf(segment), " shows that one was written"));
        }
        torn_end = std::max(torn_end, offset + frame->bytes);
      }
      const auto remainder = segments::JudgeRemainder(content->view(), {result_.salt, segment}, valid_bytes);
      if (!remainder.damage.empty()) {
        return Damaged(AddressOf(segment, valid_bytes),
                       absl::StrCat("there is no valid frame, but ", remainder.damage));
      }
      torn_end = std::max(torn_end, remainder.torn_end);
      result_.torn_bytes += torn_end - valid_bytes;
      result_.ends_with_unused_segment = !is_begun && torn_end == 0;
    }
    return absl::OkStatus();
  }

  // Checks that a segment which is not replayed is part of this log, because it will be removed.
  absl::Status CheckUnneeded(uint32_t segment) {
    const auto file = files_.Open(PathOf(segment), OpenMode::kRead);
    std::string bytes(kFileHeaderBytes, '\0');
    const auto read = file.ok() ? (*file)->Read(0, bytes) : file.status();
    if (!read.ok()) return read.status();
    const auto header = DecodeFileHeader(bytes);
    if (!header.ok() || header->salt == result_.salt) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(PathOf(segment), " and ", PathOf(result_.end.segment),
                                                      " belong to different logs: move the foreign files away"));
  }

  // Checks that no segment is missing. The last frame records the range of required segments: the oldest one that
  // recovery needs, and the newest one that existed when the frame was written.
  absl::Status CheckExtent() {
    auto& segments = result_.segments;
    const FrameHeader& frame = result_.last_frame;
    while (segments.begin()->first < frame.first_segment) {
      if (absl::Status status = CheckUnneeded(segments.begin()->first); !status.ok()) return status;
      result_.garbage.push_back(PathOf(segments.begin()->first));
      segments.erase(segments.begin());
    }
    const uint32_t highest = std::max(frame.last_segment, segments.rbegin()->first);
    for (uint64_t number = frame.first_segment; number <= highest; ++number) {
      const auto segment = static_cast<uint32_t>(number);
      if (!segments.contains(segment))
        return absl::DataLossError(absl::StrCat(PathOf(segment), " is missing", kAdvice));
    }
    if (highest < UINT32_MAX) return absl::OkStatus();
    return Damaged({highest, 0}, "the segment has the highest possible number");
  }

  // Checks that the log reaches the segment in the file `newest`, which covers those that no frame has announced.
  absl::Status CheckNewest() const {
    const auto newest = ReadNewestSegment(files_, options_.directory, result_.salt);
    if (!newest.ok() || *newest <= result_.end.segment) return newest.status();
    if (result_.segments.contains(*newest)) return Damaged({*newest, 0}, "the segment has lost its frames");
    return absl::DataLossError(absl::StrCat(PathOf(*newest), " is missing", kAdvice));
  }

  // Replays the needed segments. The first frame of each segment records where the valid data before it ends, so
  // the replay skips whatever failed writes left at the end of a segment.
  absl::Status ReplayChain() {
    const uint32_t first = result_.last_frame.first_segment;
    LogAddress end = result_.end;
    for (uint32_t segment = end.segment; segment >= first; --segment) {
      const auto opening = segment == result_.end.segment ? last_content_ : Read(segment, kOpeningBytes, false);
      if (!opening.ok()) return opening.status();
      if (segment != end.segment) {
        if (absl::Status status = CheckUnneeded(segment); !status.ok()) return status;
        continue;
      }
      const auto header = HeaderOf(segment, *opening);
      if (!header.ok()) return header.status();
      if (!header->has_value()) return Damaged({segment, 0}, "the segment has no valid header");
      const LogAddress start = AddressOf(segment, kFileHeaderBytes);
      const auto frame = DecodeFrameHeader(opening->view(), result_.salt, start);
      if (!frame.has_value()) return Damaged(start, "the segment does not start with a valid frame of this log");
      result_.segments[segment].used_bytes = end.offset;
      end = frame->synced;
    }
    for (const auto& [segment, size] : result_.segments) {
      if (size.used_bytes == 0) continue;
      const auto content = segment == result_.end.segment ? last_content_ : Read(segment, size.used_bytes, false);
      if (!content.ok()) return content.status();
      if (absl::Status status = ReplaySegment(segment, *content, size.used_bytes); !status.ok()) return status;
    }
    if (chain_ == result_.last_frame.crc) return absl::OkStatus();
    return Damaged(result_.end, "the log does not lead to its last frame");
  }

  absl::Status ReplaySegment(uint32_t segment, const SharedBytes& content, uint64_t used_bytes) {
    for (LogAddress at = AddressOf(segment, kFileHeaderBytes); at.offset < used_bytes;) {
      const auto frame = DecodeFrameHeader(content.view(), result_.salt, at);
      if (!frame.has_value() || frame->previous_crc != chain_.value_or(frame->previous_crc)) {
        return Damaged(at, absl::StrCat("there is no valid frame, but the log continues to offset ", used_bytes));
      }
      const auto records = DecodeFrameRecords(content, at.offset, *frame);
      const absl::Status status = records.ok() ? index_.Apply(*records, at) : records.status();
      if (!status.ok()) return Damaged(at, status.message());
      chain_ = frame->crc;
      at.offset += frame->bytes;
      result_.replayed_bytes += frame->bytes;
    }
    return absl::OkStatus();
  }

  Files& files_;
  const SharedLogOptions& options_;
  LiveIndex& index_;
  RecoveredFiles result_;
  SharedBytes last_content_;       // Holds the content of the segment in which the log ends.
  std::optional<uint32_t> chain_;  // Holds the checksum of the last frame that has been replayed.
};

}  // namespace

absl::StatusOr<RecoveredFiles> Recover(Files& files, const SharedLogOptions& options, LiveIndex& index) {
  return Recovery(files, options, index).Run();
}

}  // namespace lockstep::runtime::shared_log
