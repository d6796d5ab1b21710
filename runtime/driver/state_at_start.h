// This header decides whether a node can resume from its state machine's on-disk state.
#ifndef LOCKSTEP_RUNTIME_DRIVER_STATE_AT_START_H_
#define LOCKSTEP_RUNTIME_DRIVER_STATE_AT_START_H_

#include <optional>

#include "absl/status/statusor.h"
#include "core/log.h"
#include "core/state.h"

namespace lockstep::runtime {

// Returns true if the node can resume from `state`, the position of the on-disk state ({0, 0} if there is none).
// Returns false if that state is older than the snapshot or from a different history. It must then be restored from
// `snapshot`, or from the complete log if there is no snapshot.
// Errors: DataLoss, with recovery advice, if neither the state nor the snapshot matches the log.
absl::StatusOr<bool> GoesOnFrom(LogPosition state, const std::optional<Snapshot>& snapshot, const Log& log);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_STATE_AT_START_H_
