// The daemon creates a new store only if it is sure that the operator did not mean an existing one. An empty store that
// answers in the place of a full one looks like the loss of all data, and takes writes that are lost later.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_DIRECTORY_CHOICE_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_DIRECTORY_CHOICE_H_

#include "absl/status/status.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Decides on `settings.data_dir`, and changes no file. A directory that holds a member is always accepted.
// Errors: FailedPrecondition if a new store would be created although the input may name another directory.
absl::Status ChooseDataDirectory(const FlagValues& flags, Settings& settings, const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_DIRECTORY_CHOICE_H_
