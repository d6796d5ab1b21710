// Implements `lockstepd restore`, which prepares one member of a new cluster from a backup (backup_file.h).
//
// A cluster of one member is complete when the command ends. The members of a larger cluster finish at their first
// start (restore_finish.h). server/etcd/restore/staging.h describes the steps and what a crash leaves.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"
#include "server/member/restore/backup_file.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Opens the backup at `path` as an image. posix/backup_path.h has the function that lockstepd uses.
using BackupOpener = std::function<absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>>(
    const std::string& path, bool skip_hash_check, const RestoreContext& context)>;

// Restores what is at `path` into the data directory of the member that `settings` describe. The directory must be
// unused, or hold an interrupted restore. No member starts on it after a failure.
// Errors: FailedPrecondition if it is in use; those of the settings, of `open` and of the disk.
absl::Status RestoreBackup(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                           const Settings& settings, const LogLines& log, const RestoreOptions& options = {});

// Leaves `directory` as a restore does that has failed, so that no member starts empty where the operator expects data.
// Call it if the command fails before RestoreBackup. Errors: FailedPrecondition if the directory is in use, which is
// then left as it is; those of the disk.
absl::Status MarkFailedRestore(MemberEnvironment& env, const std::string& directory);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_H_
