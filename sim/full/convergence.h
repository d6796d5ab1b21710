// This file checks that, once the faults have stopped, healthy nodes learn two facts that the Raft log does not
// deliver. One is each other's addresses. The other is a node's own removal: the leader stops replicating to a
// removed node, so that node may never see the removal commit.
#ifndef LOCKSTEP_SIM_FULL_CONVERGENCE_H_
#define LOCKSTEP_SIM_FULL_CONVERGENCE_H_

#include <string>
#include <vector>

#include "sim/full/node.h"
#include "sim/links.h"

namespace lockstep::sim {

// Returns an empty string if the `healthy` nodes meet all these conditions, and otherwise describes what is missing:
//  - A member knows every other member's address, and does not believe that it was removed.
//  - A member gives its clients the current client address of every healthy member, and none of a former member.
//  - A removed node knows of its removal, if a healthy node in its configuration knows of that removal.
std::string MissingConvergence(const std::vector<StackNode*>& nodes, ServerSet healthy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_CONVERGENCE_H_
