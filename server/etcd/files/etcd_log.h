// EtcdLog: the entries in the files of an etcd member's log, the folder `wal`.
//
//     file      | record | ... | zeros |     named SEQUENCE-INDEX.wal: 16 hexadecimal digits each, of its first entry
//     record    | its bytes 7, and how many zeros follow 1 | an EtcdLogRecord | zeros |
//
// Each record's checksum goes on from the one before; a file's first record says with what it begins.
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

namespace lockstep::runtime {

class EtcdLog {
 public:
  // Collects the entries after index `after`, which the database has applied.
  explicit EtcdLog(uint64_t after) : after_(after) {}

  // The index that a file's name has; nothing: it is no file of the log.
  static std::optional<uint64_t> FirstIndexOf(std::string_view name);

  // The next file. The last one may end within a record, which a crash has cut short. Errors: DataLoss, with the place;
  // also if entries are missing.
  absl::Status Take(std::string_view name, std::string_view bytes, bool is_last);
  // Returns the entries after `after` that the member's Raft log holds at the end of the files read so far.
  const std::vector<proto::EtcdEntry>& entries() const { return entries_; }
  // Returns the highest index that the member is known to have seen committed.
  uint64_t commit_index() const { return commit_index_; }

 private:
  absl::Status TakeRecord(const proto::EtcdLogRecord& record);
  absl::Status TakeEntry(const proto::EtcdLogRecord& record);
  absl::Status TakeSnapshot(const proto::EtcdLogRecord& record);

  const uint64_t after_;
  uint64_t commit_index_ = after_;
  std::vector<proto::EtcdEntry> entries_;
  uint32_t crc_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_LOG_H_
