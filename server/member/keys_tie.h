// `keys/` and `member/` are used only with each other's copy from the same start. Two copies of a log can write
// different entries with the same index and term, so a state that one of them has applied would pass for the other's.
//
// Each start draws a random name, and creates an empty file of that name in `member/` and then in `keys/`. A `keys/`
// without such a file, as earlier releases wrote it, is accepted.
#ifndef LOCKSTEP_SERVER_MEMBER_KEYS_TIE_H_
#define LOCKSTEP_SERVER_MEMBER_KEYS_TIE_H_

#include <string>

#include "absl/status/status.h"
#include "server/member/environment.h"

namespace lockstep::runtime {

// Changes no file. Errors: FailedPrecondition if `keys/` has last been used with another log; those of the disk.
absl::Status CheckKeysTie(MemberEnvironment& env, const std::string& data_dir);

// Replaces the tie. The two directories still match after an error or a crash. Requires: both exist, and match.
absl::Status RenewKeysTie(MemberEnvironment& env, const std::string& data_dir);

// Removes the tie from `directory`, a former `keys/` within `data_dir`, so that the engine can remove that directory.
absl::Status RemoveKeysTie(MemberEnvironment& env, const std::string& data_dir, const char* directory);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_KEYS_TIE_H_
