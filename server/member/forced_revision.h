// Raises the revision and the zxid of an only voter, and compacts its history, before its node starts. The files may
// lack writes that clients have seen, and those writes' revisions must not be issued again (raised_image.h).
//
// An only voter commits its whole log once it runs. These functions do that for it: they apply the log to the snapshot,
// and save the raised state as the snapshot of one more entry, in a new term. No entry remains that leads to the old
// revision, so every other member gets that snapshot, whatever its release. A crash leaves the old state or the new
// one.
#ifndef LOCKSTEP_SERVER_MEMBER_FORCED_REVISION_H_
#define LOCKSTEP_SERVER_MEMBER_FORCED_REVISION_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/storage/wal/log.h"
#include "server/member/environment.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns true if the node in `member/` is the only voter of its latest configuration.
// Errors: those of opening the node's files.
absl::StatusOr<bool> IsStoredAsOnlyVoter(MemberEnvironment& env, const Settings& settings,
                                         const runtime::LogIdentity& node);

// Requires: IsStoredAsOnlyVoter, and `keys/` has been saved as a snapshot and removed (keys_on_disk.h).
// Errors: those of opening the node's files; FailedPrecondition for a command of a later release; disk errors.
absl::Status RaiseStoredRevision(MemberEnvironment& env, const Settings& settings, const runtime::LogIdentity& node,
                                 const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_FORCED_REVISION_H_
