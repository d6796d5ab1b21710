// A finished restore leaves only `member/`, as etcd's does, because scripts move that directory to its final place. The
// files that belong beside it wait in `member/restored/` until the first start. A member can start after a crash at any
// point of either move.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORED_MEMBER_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORED_MEMBER_H_

#include <string>

#include "absl/status/status.h"
#include "runtime/files.h"
#include "server/member/environment.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

inline constexpr const char* kPackedDirectory = "member/restored";

// Moves the results of a restore into `member/`. `files` is the locked data directory. If `is_installed`, they are a
// member's files, and otherwise those of a restore that waits for the other members.
absl::Status PackRestoredMember(runtime::Files& files, bool is_installed);

// Returns FailedPrecondition if a member has run on the `member/` of the data directory `files`.
absl::Status CheckNoMemberHasRun(runtime::Files& files, const std::string& data_dir);

// Returns FailedPrecondition if the restored `member/` in the data directory `files` also has a used member's files.
absl::Status CheckRestoredAlone(runtime::Files& files, const std::string& data_dir);

// Undoes PackRestoredMember, if necessary, after it has moved a former member's files aside. It locks `data_dir`.
absl::Status UnpackRestoredMember(MemberEnvironment& env, const std::string& data_dir, const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORED_MEMBER_H_
