// A state on disk becomes the node's snapshot, from which a machine in memory can begin.
//
// A node whose machine keeps its state on disk has no other snapshot (snapshotter.h). Before its files are used without
// that machine, by one in memory or as those of a new cluster (new_cluster.h), the state must be written as an image.
#ifndef LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_
#define LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_

#include "absl/status/status.h"
#include "runtime/group/data_directory.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

// Opens the state of `machine`, as new, and makes it the snapshot of the node's `files`, unless that is as good. No
// process may use either. Whenever it is interrupted, it can be done again, and a start with `machine` goes on as
// before. Errors: those of OpenDataDirectory, of the machine and of a state that does not fit the log.
absl::Status SaveSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options, StateMachine& machine);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_SAVE_SNAPSHOT_H_
