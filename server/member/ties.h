// The log, the snapshots and `keys/` are used only with each other's copy from the same start. Two copies of a log can
// write different entries with the same index and term, so a state that one has applied would pass for the other's.
//
// Each start draws a random name, and creates an empty file of that name, a tie, in `member/` and then in each of the
// three directories. The data directory itself gets one too, which reveals an older `member/` as a whole. A directory
// without a tie, as earlier releases wrote it, is accepted.
//
// `member/former-ties` lists the ties of earlier starts. If one copy has been written over another, that file comes
// from the upper one, so it lists the other's tie only if the upper one is newer.
#ifndef LOCKSTEP_SERVER_MEMBER_TIES_H_
#define LOCKSTEP_SERVER_MEMBER_TIES_H_

#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"

namespace lockstep::runtime {

// Changes no file. Errors: FailedPrecondition if a directory was last used with another copy, or if an older copy has
// been written over a newer one; those of the disk.
absl::Status CheckTies(MemberEnvironment& env, const std::string& data_dir);

// Replaces the ties. The directories still match after an error or a crash. Requires: they exist, and match.
absl::Status RenewTies(MemberEnvironment& env, const std::string& data_dir, bool has_keys);

// Returns true if a member has started on `member/`.
absl::StatusOr<bool> HasTie(Files& data_directory);

// Removes the ties from `directory` within `data_dir`.
absl::Status RemoveTie(MemberEnvironment& env, const std::string& data_dir, const char* directory);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_TIES_H_
