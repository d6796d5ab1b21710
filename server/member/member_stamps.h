// The log, the snapshots and `keys/` are used only with each other's copy from the same start. Two copies of a log can
// write different entries with the same index and term, so a state that one has applied would pass for the other's.
//
// Each start is a new writer (runtime/storage/stamp). It stamps `member/` and then each of the three
// directories. The data directory itself gets the stamp too, which reveals an older `member/` as a whole.
//
// If one copy has been written over another, the directories have the stamps of both. `member/former-ties` lists
// those of earlier starts. It comes from the upper copy, so it has the other's stamp only if the upper one is newer.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_

#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"

namespace lockstep::runtime {

// Changes no file. Errors: FailedPrecondition if a directory was last used with another copy, or if an older copy has
// been written over a newer one; those of the disk.
absl::Status CheckMemberStamps(MemberEnvironment& env, const std::string& data_dir);

// Replaces the stamps. The directories still match after an error or a crash. Requires: they exist, and match.
absl::Status RenewMemberStamps(MemberEnvironment& env, const std::string& data_dir, bool has_keys);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_
