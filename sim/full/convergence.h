// This file checks what healthy nodes must learn about each other outside the log, once the faults have stopped.
#ifndef LOCKSTEP_SIM_FULL_CONVERGENCE_H_
#define LOCKSTEP_SIM_FULL_CONVERGENCE_H_

#include <string>
#include <vector>

#include "sim/full/node.h"
#include "sim/links.h"

namespace lockstep::sim {

// Returns what is still missing among the `healthy` nodes, or an empty string if all of this holds:
//  - A member knows every other member's address, and does not believe that it was removed.
//  - A member tells its clients the current client address of every healthy member, and none of a former member.
//  - A removed node knows of its removal, if its configuration names a healthy node that knows.
std::string MissingConvergence(const std::vector<StackNode*>& nodes, ServerSet healthy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_CONVERGENCE_H_
