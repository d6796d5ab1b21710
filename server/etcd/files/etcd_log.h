// EtcdLog reads the entries in an etcd member's write-ahead log, the directory `wal`.
//
//     file      | record | ... | zeros |     named SEQUENCE-INDEX.wal, 16 hex digits each; INDEX is its first entry
//     record    | length 7 | padding length 1 | an EtcdLogRecord | padding |
//
// Each record's checksum continues from that of the previous record. The first record of a file holds the initial
// value.
//
// The files are append-only, so they still contain entries that Raft has truncated. An entry is dead if a later record
// is an entry at the same or a lower index, or a snapshot that does not match the log.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_LOG_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_LOG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/etcd/files/etcd_files.pb.h"

namespace lockstep::server {

class EtcdLog {
 public:
  // Collects the entries after index `after`, which is the last index that etcd has applied to its database.
  explicit EtcdLog(uint64_t after) : after_(after) {}

  // Returns the index in a WAL file's name, or nothing if `name` is not the name of a WAL file.
  static std::optional<uint64_t> FirstIndexOf(std::string_view name);

  // Reads the next file. The last file may end in a record that a crash has truncated. Errors: DataLoss, with the file
  // and offset, if a record is damaged or entries are missing.
  absl::Status Take(std::string_view name, std::string_view bytes, bool is_last);
  // Returns the entries with an index above `after` that were in the member's Raft log at the end of the last file
  // read.
  const std::vector<runtime::proto::EtcdEntry>& entries() const { return entries_; }
  // Returns the highest commit index that the files read so far record.
  uint64_t commit_index() const { return commit_index_; }
  // Returns DataLoss if the WAL lacks its end. Call it after the last file, with all names in the WAL's `directory`.
  absl::Status CheckEnd(const std::string& directory, const std::vector<std::string>& names) const;

 private:
  absl::Status TakeRecord(const runtime::proto::EtcdLogRecord& record);
  absl::Status TakeEntry(const runtime::proto::EtcdLogRecord& record);
  absl::Status TakeSnapshot(const runtime::proto::EtcdLogRecord& record);

  const uint64_t after_;
  uint64_t commit_index_ = after_;
  uint64_t highest_index_ = 0;  // No entry or snapshot in the files read so far has a higher index.
  std::vector<runtime::proto::EtcdEntry> entries_;
  uint32_t crc_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_LOG_H_
