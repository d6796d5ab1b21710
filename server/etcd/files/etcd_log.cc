#include "server/etcd/files/etcd_log.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::server {
namespace {

constexpr int64_t kMetadataType = 1;
constexpr int64_t kEntryType = 2;
constexpr int64_t kStateType = 3;
constexpr int64_t kCrcType = 4;
constexpr int64_t kSnapshotType = 5;
constexpr size_t kSectorBytes = 512;
constexpr size_t kLengthBytes = 8;
constexpr uint64_t kRecordBytesMax = 1 << 30;

// Returns true if `bytes`, at file offset `offset`, look like a torn write. A disk writes whole sectors, and a sector
// that is all zeros was never written.
bool IsTorn(std::string_view bytes, size_t offset) {
  while (!bytes.empty()) {
    const std::string_view sector = bytes.substr(0, kSectorBytes - offset % kSectorBytes);
    if (sector.find_first_not_of('\0') == std::string_view::npos) return true;
    bytes.remove_prefix(sector.size());
    offset += sector.size();
  }
  return false;
}

// Returns true if a whole entry or hard state begins in `bytes`, which start at the boundary of a record's words.
bool HoldsRecord(std::string_view bytes) {
  // A value may look like many records, so the bytes that are parsed have a bound.
  uint64_t budget = 4 * bytes.size();
  for (; bytes.size() > kLengthBytes; bytes.remove_prefix(kLengthBytes)) {
    const uint64_t size = LoadLittle<uint64_t>(bytes.data()) & 0xffffffffffffff;
    if (size == 0 || size > std::min({bytes.size() - kLengthBytes, kRecordBytesMax, budget})) continue;
    budget -= size;
    runtime::proto::EtcdLogRecord record;
    if (record.ParseFromArray(bytes.data() + kLengthBytes, static_cast<int>(size)) && !record.data().empty() &&
        (record.type() == kEntryType || record.type() == kStateType)) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::optional<uint64_t> EtcdLog::FirstIndexOf(std::string_view name) {
  constexpr size_t kDigits = 16;
  uint64_t index = 0;
  const bool is_one = name.size() == 2 * kDigits + 5 && name[kDigits] == '-' && name.ends_with(".wal") &&
                      absl::SimpleHexAtoi(std::string(name.substr(kDigits + 1, kDigits)), &index);
  return is_one ? std::optional(index) : std::nullopt;
}

absl::Status EtcdLog::Take(std::string_view name, std::string_view bytes, bool is_last) {
  for (size_t at = 0; bytes.size() - at >= kLengthBytes;) {
    const auto length = LoadLittle<uint64_t>(bytes.data() + at);
    const uint64_t size = length & 0xffffffffffffff;
    const uint64_t padding = length >> 63 == 0 ? 0 : length >> 56 & 7;
    const std::string_view rest = bytes.substr(at + kLengthBytes);
    const auto damaged = [&](const std::string& what) {
      return absl::DataLossError(absl::StrCat(std::string(name), ", offset ", at, ": ", what));
    };
    const auto end_here = [&] {
      if (!HoldsRecord(rest)) return absl::OkStatus();
      return damaged("the log breaks off, but has later records: import another member");
    };
    if (length == 0) return end_here();  // The rest of the file is preallocated space.
    if (size > rest.size() || padding > rest.size() - size) {
      if (is_last) return end_here();
      return damaged("a record extends past the end of the file");
    }
    runtime::proto::EtcdLogRecord record;
    const bool is_one = size <= kRecordBytesMax && record.ParseFromArray(rest.data(), static_cast<int>(size));
    const uint32_t crc = record.type() == kCrcType ? record.crc() : ExtendCrc32c(crc_, record.data());
    if (!is_one || crc != record.crc()) {
      if (is_last && IsTorn(rest.substr(0, size + padding), at + kLengthBytes)) return end_here();
      return damaged("a record is corrupt");
    }
    if (record.type() == kCrcType && crc_ != 0 && crc != crc_) {
      return damaged("the checksum does not continue the previous file");
    }
    crc_ = crc;
    if (absl::Status status = TakeRecord(record); !status.ok()) return damaged(std::string(status.message()));
    at += kLengthBytes + size + padding;
  }
  return absl::OkStatus();
}

absl::Status EtcdLog::CheckEnd(const std::string& directory, const std::vector<std::string>& names) const {
  uint64_t before_last_file = 0;
  for (const std::string& name : names) {
    before_last_file = std::max(before_last_file, std::max<uint64_t>(1, FirstIndexOf(name).value_or(1)) - 1);
  }
  const uint64_t end = std::min(after_ + entries_.size(), std::max(highest_index_, before_last_file));
  // The commit index is at least the database's index. Entries that were read and then overwritten are not missing.
  const uint64_t known = std::max(commit_index_, highest_index_ < before_last_file ? before_last_file : 0);
  if (known <= end) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(directory, ": the entries end at ", end, ", but the member had those up to ",
                                          known, ". Put the missing files back, or import another member"));
}

absl::Status EtcdLog::TakeRecord(const runtime::proto::EtcdLogRecord& record) {
  if (record.type() == kEntryType) return TakeEntry(record);
  if (record.type() == kSnapshotType) return TakeSnapshot(record);
  if (record.type() == kMetadataType || record.type() == kCrcType) return absl::OkStatus();
  if (record.type() != kStateType) return absl::DataLossError(absl::StrCat("unknown record type ", record.type()));
  runtime::proto::EtcdHardState state;
  if (!state.ParseFromString(record.data())) return absl::DataLossError("the hard state cannot be parsed");
  commit_index_ = std::max(commit_index_, state.commit());
  return absl::OkStatus();
}

absl::Status EtcdLog::TakeSnapshot(const runtime::proto::EtcdLogRecord& record) {
  runtime::proto::EtcdSnapshotMarker snapshot;
  if (!snapshot.ParseFromString(record.data())) return absl::DataLossError("the snapshot marker cannot be parsed");
  highest_index_ = std::max(highest_index_, snapshot.index());
  if (snapshot.index() <= after_) {
    // The collected entries have higher indexes than the snapshot, and terms never decrease as the index grows. If
    // their first term is older than the snapshot's, they are therefore stale and must be dropped.
    if (!entries_.empty() && entries_.front().term() < snapshot.term()) entries_.clear();
    return absl::OkStatus();
  }
  const uint64_t place = snapshot.index() - after_ - 1;
  if (place < entries_.size() && entries_[place].term() == snapshot.term()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the member stopped while it installed the snapshot at index ", snapshot.index(), ", and its database is at ",
      after_, ". Start etcd on this directory once so that it finishes, or import another member"));
}

absl::Status EtcdLog::TakeEntry(const runtime::proto::EtcdLogRecord& record) {
  runtime::proto::EtcdEntry entry;
  if (!entry.ParseFromString(record.data())) return absl::DataLossError("the entry cannot be parsed");
  highest_index_ = std::max(highest_index_, entry.index());
  if (entry.index() <= after_) {
    // etcd has already applied this log index to its database, so skip the entry. Also drop the entries read so far:
    // they have higher indexes, so Raft truncated them when it appended this one.
    entries_.clear();
    return absl::OkStatus();
  }
  const uint64_t place = entry.index() - after_ - 1;
  if (place > entries_.size()) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index(), " comes after entry ", after_ + entries_.size(),
                                            ": those between them are missing"));
  }
  entries_.resize(place);
  entries_.push_back(std::move(entry));
  return absl::OkStatus();
}

}  // namespace lockstep::server
