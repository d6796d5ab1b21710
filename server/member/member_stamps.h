// A member stamps `keys/` together with its node's directories (runtime/storage/stamp/node_stamps.h). The data
// directory itself gets the stamp too, which reveals an older `member/` as a whole.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_

#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"

namespace lockstep::server {

// Changes no file. Errors: FailedPrecondition if a directory was last used with another copy, or if an older copy has
// been written over a newer one; those of the disk.
absl::Status CheckMemberStamps(MemberEnvironment& env, const std::string& data_dir);

// Replaces the stamps. The directories still match after an error or a crash. Requires: they exist, and match.
absl::Status RenewMemberStamps(MemberEnvironment& env, const std::string& data_dir, bool has_keys);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_STAMPS_H_
