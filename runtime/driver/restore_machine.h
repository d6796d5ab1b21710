// RestoreMachine restores a state machine from a snapshot, which is either a byte stream or a Checkpoint's files.
#ifndef LOCKSTEP_RUNTIME_DRIVER_RESTORE_MACHINE_H_
#define LOCKSTEP_RUNTIME_DRIVER_RESTORE_MACHINE_H_

#include "absl/status/status.h"
#include "core/log.h"
#include "runtime/machine/state_machine.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// `last` is the last entry that the snapshot includes. Returns any error from the snapshot or the state machine.
// An on-disk state is marked as belonging to `cluster`, unless `cluster` is zero (cluster_note.h).
absl::Status RestoreMachine(StateMachine& machine, LogPosition last, SnapshotSource& source, uint64_t cluster = 0);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_RESTORE_MACHINE_H_
