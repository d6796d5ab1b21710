// This file writes the znodes and sessions of a backup as a data directory of ZooKeeper.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_EXPORT_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_EXPORT_H_

#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"
#include "server/member/restore/restore.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Creates `directory`/version-2 atomically and durably, from the backup at `path`. It needs disk space for two
// snapshots, and memory that does not grow with the number of znodes. If it leaves ephemeral nodes out, it first blocks
// until no client of a cluster that had stopped before the call relies on them any more.
// Errors: FailedPrecondition if that directory has files, or the backup has no znodes; those of `open` and of the disk.
absl::Status ExportToZooKeeper(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                               const std::string& directory, const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_ZOOKEEPER_EXPORT_H_
