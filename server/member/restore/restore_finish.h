// Completes a restore whose snapshot has been prepared in the data directory (server/etcd/restore/staging.h), so that
// an ordinary member can start from that directory.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_FINISH_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_FINISH_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "server/etcd/restore/plan.h"
#include "server/member/environment.h"
#include "server/member/restore/restore_progress.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// A PendingRestore waits for the other members of a restored cluster. Destroying it stops the wait, which resumes
// when the member next starts.
class PendingRestore {
 public:
  virtual ~PendingRestore() = default;
};

// Must be called before a member starts. It returns null if the data directory holds no restore, or if the
// restore could be finished at once. Otherwise it returns a PendingRestore, which continues asynchronously: once
// all restored members have agreed on a cluster id, it writes the member's files and calls `done`. `done` may
// destroy the PendingRestore. The other arguments must outlive the PendingRestore.
// Errors: FailedPrecondition, with advice for the operator, if the restore was interrupted; disk errors; a failure
// to listen on the peer URLs.
absl::StatusOr<std::unique_ptr<PendingRestore>> FinishRestore(MemberEnvironment& env, const Settings& settings,
                                                              const LogLines& log, runtime::Completion done);

// Returns FailedPrecondition with `why`, followed by advice for a directory whose restore has left no usable plan.
absl::Status UnfinishedRestoreError(MemberEnvironment& env, const std::string& directory, const std::string& why);

// Writes the node's files and member.json, and ends the restore. `files` is rooted at `directory`, whose lock the
// caller holds. Requires: the restored members have agreed on a cluster id (`plan.founding.formed`).
absl::Status InstallMember(MemberEnvironment& env, runtime::Files& files, const std::string& directory,
                           const RestorePlan& plan, RestoreProgress& progress);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_FINISH_H_
