#include "extras/groups/packs/pack_file.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"

namespace lockstep::runtime::packs {
namespace {

constexpr size_t kCopiedBytesMax = 32 << 10;  // Data above this size is written directly, without a copy.
constexpr size_t kBufferBytes = 512 << 10;
constexpr size_t kScanWindowBytes = 4 << 10;
constexpr size_t kSearchWindowBytes = 256 << 10;
// Bounds the size of an index file. An index is smaller than its pack, because an index row is smaller than a
// record header.
constexpr uint64_t kIndexBytesMax = uint64_t{1} << 30;

absl::Status InFile(const std::string& path, const absl::Status& status) {
  return {status.code(), absl::StrCat(path, ": ", status.message())};
}

struct ScannedRecord {
  uint32_t offset = 0;
  RecordHeader header;
};

// HeaderScanner finds the record headers of a pack. It skips the records' data, and reads it only to search for
// the next header after an invalid one.
class HeaderScanner {
 public:
  HeaderScanner(const File& file, PackId id) : file_(file), id_(id) {}

  // Returns the first record that starts at or after `offset`, or nothing.
  absl::StatusOr<std::optional<ScannedRecord>> Next(uint64_t offset) {
    if (offset > UINT32_MAX) return std::nullopt;
    if (offset + kRecordHeaderBytes > start_ + window_.size()) {
      if (absl::Status status = Fill(offset, kScanWindowBytes); !status.ok()) return status;
    }
    if (auto found = DecodeAt(offset)) return found;
    // Scan forward for the next valid header. The scan rereads the bad header first, so a transient read error loses
    // no record.
    for (; offset <= UINT32_MAX; offset += kSearchWindowBytes - kRecordHeaderBytes + 1) {
      if (absl::Status status = Fill(offset, kSearchWindowBytes); !status.ok()) return status;
      for (size_t at = window_.find(kRecordMagic); at != std::string::npos; at = window_.find(kRecordMagic, at + 1)) {
        if (auto found = DecodeAt(offset + at)) return found;
      }
      if (window_.size() < kSearchWindowBytes) break;
    }
    return std::nullopt;
  }

 private:
  absl::Status Fill(uint64_t offset, size_t bytes) {
    start_ = offset;
    window_.resize(bytes);
    const auto read = file_.Read(offset, window_);
    window_.resize(read.value_or(0));
    return read.status();
  }

  std::optional<ScannedRecord> DecodeAt(uint64_t offset) const {
    const auto header = DecodeRecordHeader(id_, offset, std::string_view(window_).substr(offset - start_));
    if (!header.has_value() || offset > UINT32_MAX) return std::nullopt;
    return ScannedRecord{static_cast<uint32_t>(offset), *header};
  }

  const File& file_;
  const PackId id_;
  uint64_t start_ = 0;
  std::string window_;
};

absl::StatusOr<std::vector<ScannedRecord>> ScanPack(const File& file, const std::string& path, PackId id,
                                                    uint64_t from) {
  char header[kPackHeaderBytes];
  const auto read = file.Read(0, header);
  if (!read.ok()) return read.status();
  if (absl::Status status = CheckPackHeader({header, *read}); !status.ok()) return InFile(path, status);
  HeaderScanner scanner(file, id);
  std::vector<ScannedRecord> records;
  for (uint64_t offset = from;;) {
    const auto next = scanner.Next(offset);
    if (!next.ok()) return next.status();
    if (!next->has_value()) return records;
    records.push_back(**next);
    offset = records.back().offset + RecordBytes(records.back().header.reference);
  }
}

// Verifies a record of the pack's last batch, and rewrites it in place if it is intact. Returns false if it is
// torn. The batch's sync may have failed or never happened, so the record may exist only in the page cache, where
// a later sync would ignore it. Rewriting the same bytes needs no space and cannot harm a durable record.
absl::StatusOr<bool> RewriteIfIntact(File& file, const std::string& path, PackId id, const ScannedRecord& scanned) {
  const Record record{scanned.header.reference, scanned.offset};
  auto data = ReadRecord(file, path, record);
  if (!data.ok()) {
    // ReadRecord is not used here, because it does not distinguish an I/O error from a torn record. An I/O error must
    // not cause the record to be marked as torn.
    std::string bytes(record.reference.bytes, '\0');
    const auto read = file.Read(record.data_offset(), bytes);
    if (!read.ok()) return read.status();
    if (*read != bytes.size() || Crc32c(bytes) != record.reference.crc32c) return false;
    data = SharedBytes(std::move(bytes));
  }
  std::string header = record.offset == kPackHeaderBytes ? EncodePackHeader() : std::string();
  const uint64_t start = record.offset - header.size();
  AppendRecordHeader(id, record.offset, scanned.header, header);
  if (absl::Status status = file.Write(start, header); !status.ok()) return status;
  if (absl::Status status = file.Write(record.data_offset(), data->view()); !status.ok()) return status;
  return true;
}

// Returns the end of the part of a pack that `records` cover without a gap or a torn record.
uint64_t CoveredBytes(const std::vector<Record>& records) {
  uint64_t end = kPackHeaderBytes;
  for (const Record& record : records) {
    if (record.torn || record.offset != end) break;
    end = record.end();
  }
  return end;
}

// Adds the records that `pack.records` lacks or lists as torn.
absl::Status RecoverByScan(File& file, const std::string& path, PackId id, RecoveredPack& pack) {
  const auto scanned = ScanPack(file, path, id, CoveredBytes(pack.records));
  if (!scanned.ok()) return scanned.status();
  uint32_t synced_bytes = 0;
  for (const ScannedRecord& each : *scanned) synced_bytes = std::max(synced_bytes, each.header.synced_bytes);
  std::map<uint32_t, Record> records;
  for (const Record& record : pack.records) records[record.offset] = record;
  for (const ScannedRecord& each : *scanned) {
    if (const auto known = records.find(each.offset); known != records.end() && !known->second.torn) continue;
    Record& record = records[each.offset] = Record{each.header.reference, each.offset};
    if (record.offset < synced_bytes) continue;
    const auto intact = record.end() <= pack.file_bytes ? RewriteIfIntact(file, path, id, each) : false;
    if (!intact.ok()) return intact.status();
    record.torn = !*intact;
    if (*intact) pack.written_bytes += RecordBytes(record.reference);
  }
  if (pack.written_bytes > 0) {
    if (absl::Status status = file.Sync(); !status.ok()) return status;
  }
  file.LeaveCache();
  pack.records.clear();
  for (const auto& [offset, record] : records) pack.records.push_back(record);
  pack.needs_index = CoveredBytes(pack.records) == pack.file_bytes;
  pack.is_accounted_for = pack.needs_index;
  return absl::OkStatus();
}

}  // namespace

RecordWriter::RecordWriter(File& file, PackId id, uint64_t synced_bytes)
    : file_(file), id_(id), synced_bytes_(static_cast<uint32_t>(synced_bytes)), written_(synced_bytes) {
  if (synced_bytes == 0) buffer_ = EncodePackHeader();
}

absl::Status RecordWriter::Add(const DataReference& reference, std::string_view data) {
  records_.push_back({reference, static_cast<uint32_t>(end())});
  AppendRecordHeader(id_, end(), {reference, synced_bytes_}, buffer_);
  if (data.size() <= kCopiedBytesMax) {
    buffer_ += data;
    return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
  }
  if (absl::Status status = Flush(); !status.ok()) return status;
  return file_.Write(std::exchange(written_, written_ + data.size()), data);
}

absl::Status RecordWriter::Flush() {
  if (buffer_.empty()) return absl::OkStatus();
  absl::Status status = file_.Write(written_, buffer_);
  written_ += buffer_.size();
  buffer_.clear();
  return status;
}

absl::StatusOr<SharedBytes> ReadRecord(const File& file, const std::string& path, const Record& record) {
  const DataReference& reference = record.reference;
  std::shared_ptr<char[]> block = std::make_unique_for_overwrite<char[]>(reference.bytes);
  const char* const data = block.get();
  const auto read = file.Read(record.data_offset(), {block.get(), reference.bytes});
  if (!read.ok()) return read.status();
  if (*read == reference.bytes && Crc32c({data, *read}) == reference.crc32c) {
    return SharedBytes(std::move(block), data, *read);
  }
  return absl::DataLossError(absl::StrCat(path, ": the data of log entry ", reference.position.index, " (term ",
                                          reference.position.term, ") at offset ", record.data_offset(),
                                          *read == reference.bytes ? " has a wrong checksum" : " is truncated",
                                          "; it must be fetched from another replica, and the disk should be checked"));
}

absl::StatusOr<RecoveredPack> RecoverPack(Files& files, const std::string& directory, PackId id) {
  const std::string path = absl::StrCat(directory, "/", PackName(id));
  const auto file = files.Open(path, OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  RecoveredPack pack;
  pack.file_bytes = *size;

  const std::string index_path = absl::StrCat(directory, "/", IndexName(id));
  const auto index = ReadWholeFile(files, index_path, kIndexBytesMax);
  auto records = index.ok() ? DecodeIndex(id, *index) : absl::DataLossError("the index cannot be read");
  if (absl::IsFailedPrecondition(records.status())) return InFile(index_path, records.status());
  const bool has_index = records.ok();
  if (has_index) pack.records = *std::move(records);
  // An index says nothing about the bytes that it does not cover. It may have been written for a truncated copy.
  if (!has_index || CoveredBytes(pack.records) < pack.file_bytes) {
    if (absl::Status status = RecoverByScan(**file, path, id, pack); !status.ok()) return status;
  }
  for (Record& record : pack.records) record.torn = record.torn || record.end() > pack.file_bytes;
  return pack;
}

}  // namespace lockstep::runtime::packs
