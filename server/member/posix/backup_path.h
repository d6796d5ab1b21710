// Opens the input of `lockstepd restore`. That is a backup or a ZooKeeper snapshot, given as a file or a pipe, or the
// data directory of a stopped etcd member or ZooKeeper server.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_BACKUP_PATH_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_BACKUP_PATH_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/posix/file_calls.h"
#include "server/member/restore/backup_file.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Returns an input that reads all of `file` and keeps it open. `path` is used in error messages.
absl::StatusOr<FileInput> InputOfFile(std::shared_ptr<const runtime::Descriptor> file, const std::string& path);

// Opens the input at `path`, and returns its content as a snapshot.
// Errors: FailedPrecondition with advice for the operator; DataLoss with the location of the damage; file errors.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenBackup(const std::string& path, bool skip_hash_check,
                                                                    const RestoreContext& context);

// Logs what an import of ZooKeeper's dataDir or snapshot at `path` would log, and writes nothing. ZooKeeper may be
// running. Errors: those of OpenBackup.
absl::Status RehearseZooKeeperImport(const std::string& path, const RestoreOptions& options, const Settings& settings,
                                     const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_BACKUP_PATH_H_
