// This header converts a roster of format 1, which the releases before 0.3.0 stored. The next save replaces it.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_MIGRATE_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_MIGRATE_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime::roster {

// Parses one line "testimony NUMBER INCARNATION TERM INDEX COMMITTED" for each member. The result has only positions,
// and is empty if `text` is. Errors: InvalidArgument.
absl::StatusOr<Roster> DecodeFormat1(std::string_view text);

}  // namespace lockstep::runtime::roster

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_MIGRATE_H_
