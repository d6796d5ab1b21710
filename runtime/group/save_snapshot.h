// SaveSnapshot writes an on-disk state as the node's snapshot, so that an in-memory state machine can start from it.
//
// A node whose state machine keeps its state on disk has no other snapshot (snapshotter.h). The state must therefore be
// written as a snapshot image before the node's files are used without that state machine: either by an in-memory state
// machine, or for a new cluster (new_cluster.h).
#ifndef LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_
#define LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_

#include "absl/status/status.h"
#include "runtime/group/data_directory.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

// Opens the state of `machine`, which must be freshly constructed, and saves it as the snapshot in `files`, unless that
// snapshot is already up to date. No other process may use `files` or the state machine's files meanwhile. If the call
// is interrupted, it can be repeated, and the node can still be started with the same state machine.
// Errors: those of OpenDataDirectory and of the state machine; an error if the state does not match the log.
absl::Status SaveSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options, StateMachine& machine);

// Reads the whole current snapshot, if there is one. Errors: DataLoss; those of the disk.
absl::Status VerifyCurrentSnapshot(SnapshotStore& snapshots);

// Returns true if the state on disk is from a later moment of the same term than the log, as in a copy of a running
// node. Only a new cluster can begin with that, for which SaveSnapshot accepts it with `may_be_refused`.
bool IsAheadOfLog(LogPosition state, const StoredLog& stored);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_
