// The cluster note is a metadata row that records which cluster an on-disk state belongs to.
//
// A log position alone does not identify a state, since two clusters can reach the same index and term. The driver
// therefore stores the cluster's id with the first commit after each start and with every restore, and compares it when
// it opens the state. This works for every DurableMachine, because all of them store metadata rows (Note).
#ifndef LOCKSTEP_RUNTIME_DRIVER_CLUSTER_NOTE_H_
#define LOCKSTEP_RUNTIME_DRIVER_CLUSTER_NOTE_H_

#include <cstdint>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "runtime/machine/durable_machine.h"

namespace lockstep::runtime {

// Returns the metadata rows that mark an on-disk state as belonging to `cluster`. Returns none if `cluster` is zero.
std::vector<Note> ClusterNotes(uint64_t cluster);

// Returns FailedPrecondition if the metadata rows `notes` name a cluster other than `cluster` and `former_cluster`.
// A state with no cluster id is accepted, because earlier releases did not write one. If `cluster` is zero, every
// state is accepted.
absl::Status CheckClusterNote(std::span<const Note> notes, uint64_t cluster, uint64_t former_cluster = 0);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_CLUSTER_NOTE_H_
