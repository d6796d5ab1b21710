// The file `diverged` keeps a node from starting after a state comparison has stopped it. A restart cures nothing that
// has reached the node's snapshot or its state on disk, and the node would serve until the next comparison.
#ifndef LOCKSTEP_RUNTIME_GROUP_DIVERGENCE_RECORD_H_
#define LOCKSTEP_RUNTIME_GROUP_DIVERGENCE_RECORD_H_

#include "absl/status/status.h"
#include "runtime/files.h"

namespace lockstep::runtime {

// Durably records `why` in a data directory. Returns the error with which the node stops, which adds to `why` how to
// undo the record, or that it could not be written.
absl::Status RecordDivergence(Files& files, const absl::Status& why);

// Errors: DataLoss with the recorded reason; those of the disk.
absl::Status CheckNotDiverged(Files& files);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_DIVERGENCE_RECORD_H_
