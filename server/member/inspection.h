// An Inspection says whose a data directory is, how far it got, and whether a member would start on it.
#ifndef LOCKSTEP_SERVER_MEMBER_INSPECTION_H_
#define LOCKSTEP_SERVER_MEMBER_INSPECTION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "core/configuration.h"
#include "core/log.h"
#include "runtime/group/bootstrap/roster.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

struct Inspection {
  enum class Stage : uint8_t {
    kUnused,    // No member has taken part with this directory.
    kRestored,  // A restore waits for its first start.
    kStopped,
    kRunning,  // A process has locked the directory, so only the member file has been read.
  };

  std::string directory;
  Stage stage = Stage::kStopped;
  std::optional<MemberRecord> record;
  absl::Status refusal;  // Says why a member would not start, or would stop at once.
  // This is true if the data is complete, so that --force-new-cluster would work. The remaining fields are then valid.
  bool has_data = false;
  Term term = 0;
  LogPosition last;
  Log log;
  Index committed = 0;  // The member had committed at least this entry.
  Configuration members;
  runtime::roster::Roster roster;
};

// Returns true if the engine would open or refuse a `keys/` with an entry of this name, instead of creating a database.
bool ShowsDatabase(const std::string& name);

// Reads a data directory with the checks of a start, and changes nothing. `has_database` says whether `keys/` holds a
// database, because opening it would otherwise create one. The tables of that database are not read completely.
Inspection InspectDirectory(MemberEnvironment& env, const std::string& directory, bool has_database,
                            const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_INSPECTION_H_
