// Reads a backup that `etcdctl snapshot save` took from lockstepd or from etcd, and streams it in Lockstep's
// snapshot format (kvsm/image.h).
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_BACKUP_FILE_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_BACKUP_FILE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/member/restore/restore_progress.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class EtcdState;
struct Settings;

// The referenced objects must outlive any SnapshotSource that is opened with this context.
struct RestoreContext {
  // `files` is rooted at the data directory, on which BeginRestore has run. Temporary files go into its restore
  // directory.
  runtime::Files& files;
  RestoreProgress& progress;
  const LogLines& log;
  // Names ZooKeeper's dataLogDir, if a ZooKeeper server is imported and its transaction log is not in its dataDir.
  std::string zookeeper_data_log_dir;
  // If this is not null, an import from ZooKeeper warns of the data that does not suit these settings.
  const Settings* settings = nullptr;
};

// Verifies and opens the backup in `input`. `path` names it in errors. Errors: DataLoss; file I/O errors.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadBackup(const std::string& path, FileInput input,
                                                                    bool skip_hash_check,
                                                                    const RestoreContext& context);

// Opens an etcd database that has no SHA-256 at its end. Errors: DataLoss; file I/O errors.
absl::StatusOr<std::unique_ptr<EtcdState>> ReadEtcdDatabase(const std::string& path, FileInput input,
                                                            const RestoreContext& context);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_BACKUP_FILE_H_
