// RestoreOptions configures a restore (restore.h).
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_

#include <cstdint>
#include <string>

namespace lockstep::server {

// By default, a restore raises the revision and ZooKeeper's zxid to the Unix time in microseconds, and compacts the
// history. Only the complete data directory of a stopped etcd or ZooKeeper continues without that.
struct RestoreOptions {
  // If this number is positive, the restore adds exactly that much instead, and compacts. Revisions and fencing tokens
  // go back if the replaced cluster was further ahead of the backup.
  int64_t bump_revision = 0;
  // If true, the restore accepts a backup whose SHA-256 is missing or wrong, and ZooKeeper's files with a gap.
  bool skip_hash_check = false;
  // Names ZooKeeper's dataLogDir, for an import of its dataDir. It is empty if the dataDir holds the transaction log.
  std::string zookeeper_data_log_dir{};
  // If true and `bump_revision` is 0, the restored store has the backup's revision and history. Revisions and fencing
  // tokens that were issued after the backup are then issued again.
  bool keep_revision = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_
