// etcd's runbooks treat `member/` as all of a member's state: they delete or replace only that. The other files of the
// data directory then belong to nobody, and are moved to `stale-N/` within it. Nothing deletes them there.
#ifndef LOCKSTEP_SERVER_MEMBER_STALE_FILES_H_
#define LOCKSTEP_SERVER_MEMBER_STALE_FILES_H_

#include <string>

#include "absl/status/status.h"
#include "runtime/storage/wal/record.h"
#include "server/member/environment.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Durably moves those files, if there are any. It can be repeated after an error or a crash. Requires: the caller has
// locked `data_dir`, and is about to put a new member there.
absl::Status MoveStaleFilesAside(MemberEnvironment& env, const std::string& data_dir, const LogLines& log);

// Returns FailedPrecondition, with the way back, if the other files of the node with `identity` have been moved aside.
absl::Status CheckNotMovedAside(MemberEnvironment& env, const std::string& data_dir,
                                const runtime::LogIdentity& identity);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_STALE_FILES_H_
