// This header infers the kind of state machine (machine_kind.h) for a directory of release 0.1.0, which recorded none.
#ifndef LOCKSTEP_RUNTIME_GROUP_MIGRATE_H_
#define LOCKSTEP_RUNTIME_GROUP_MIGRATE_H_

#include <string>

#include "absl/status/statusor.h"
#include "runtime/group/data_directory.h"

namespace lockstep::runtime {

// Returns what shows that no SessionMachine has written `data`, as a clause of an error message. The result is empty if
// nothing does. Errors: those of the disk.
absl::StatusOr<std::string> FindEvidenceOfPlainMachine(DataDirectory& data);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_MIGRATE_H_
