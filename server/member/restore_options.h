// RestoreOptions configures a restore (restore.h).
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_

#include <cstdint>
#include <string>

namespace lockstep::runtime {

struct RestoreOptions {
  // If this number is positive, the restore adds it to the revision and compacts the state at the new revision.
  int64_t bump_revision = 0;
  // If true, the restore accepts a backup whose SHA-256 is missing or wrong.
  bool skip_hash_check = false;
  // Names ZooKeeper's dataLogDir, for an import of its dataDir. It is empty if the dataDir holds the transaction log.
  std::string zookeeper_data_log_dir{};
  // If true, kv::Server::Restore does not choose a bump when `bump_revision` is 0. The restored store then has the
  // backup's revision and history, so revisions and fencing tokens that were issued after the backup are issued again.
  bool keep_revision = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_OPTIONS_H_
