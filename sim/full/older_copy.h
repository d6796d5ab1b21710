// Older copy: at any moment of a run an operator could stop all nodes, and start one of them from an older copy of its
// files. Would that be noticed?
//
// The leader's witness (runtime/group/bootstrap/witness.h) saves what it knows, and starts again from that. Over a
// network of their own it meets the witness of the copy, which must refuse to go on if it lacks committed entries that
// its node has acknowledged. The run itself goes on untouched: until it is noticed, such a copy breaks what Raft
// assumes of disks.
#ifndef LOCKSTEP_SIM_FULL_OLDER_COPY_H_
#define LOCKSTEP_SIM_FULL_OLDER_COPY_H_

#include <string>

#include "core/state.h"

namespace lockstep::sim {

// `copy` is a state that another node had earlier. Returns what is wrong; empty if nothing is.
std::string CheckOlderCopy(const State& leader, const State& copy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_OLDER_COPY_H_
