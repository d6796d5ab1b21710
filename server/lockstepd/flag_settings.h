// Turns the values of the flags into a member's settings.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_FLAG_SETTINGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_FLAG_SETTINGS_H_

#include "absl/status/statusor.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Errors: InvalidArgument naming the flag and what to do.
absl::StatusOr<Settings> MakeSettings(const FlagValues& flags);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_FLAG_SETTINGS_H_
