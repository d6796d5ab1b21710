// Parses the command line of lockstepd, which either serves or restores.
//
// A restore is written `restore BACKUP` or, as with etcdutl, `snapshot restore BACKUP`. Flags may stand before, between
// and after these words.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_RESTORE_FLAGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_RESTORE_FLAGS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"

namespace lockstep::server {

struct CommandLine {
  FlagValues flags;
  // Holds the path to restore from. It is unset if the process is to serve.
  std::optional<std::string> backup;
  RestoreOptions restore;
};

// Errors: those of ReadFlags; InvalidArgument for a malformed restore command, or a restore flag without one.
absl::StatusOr<CommandLine> ReadCommandLine(const std::vector<std::string>& arguments, const Environment& environment);

// Returns the data directory into which `arguments` would restore, even if other arguments are wrong. Returns nothing
// if they ask for no restore, or for a dry run, or if the directory cannot be told.
std::optional<std::string> FindRestoreTarget(const std::vector<std::string>& arguments, const Environment& environment);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_RESTORE_FLAGS_H_
