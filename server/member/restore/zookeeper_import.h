// Reads the files of a stopped ZooKeeper server for a restore, and streams them in Lockstep's snapshot format
// (kvsm/image.h).
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_IMPORT_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_IMPORT_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/snapshot_store.h"
#include "server/member/restore/backup_file.h"
#include "server/zookeeper/files/recovery.h"

namespace lockstep::server {

// Reads ZooKeeper's dataDir, and the dataLogDir that `context` names. It logs a summary and all warnings. Servers
// that have applied the same transactions yield the same snapshot.
// Errors: DataLoss if the files may lack transactions, unless `skip_hash_check`; those of RecoverDirectory and Convert.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadZooKeeperDirectory(
    const zookeeper::files::FileSystem& file_system, const std::string& directory, bool skip_hash_check,
    const RestoreContext& context);

// Reads one snapshot without the transaction log. Errors: those of RecoverSnapshot and Convert.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadZooKeeperSnapshot(const std::string& path, FileInput input,
                                                                               const RestoreContext& context);

using ZooKeeperRecovery = std::function<absl::StatusOr<zookeeper::files::Recovered>()>;

// Logs the summary and the warnings that an import would log. It calls `recover` again after an error.
// Errors: those of `recover` and Convert.
absl::Status ReportZooKeeperImport(const ZooKeeperRecovery& recover, const Settings& settings, const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_IMPORT_H_
