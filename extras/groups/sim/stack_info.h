// This file describes the stack `multi` to campaigns, reports and shrinkers.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_STACK_INFO_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_STACK_INFO_H_

#include "extras/groups/sim/goals.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

inline StackInfo DescribeMultiStack() {
  return {
      .id = Stack::kMulti,
      .description = "a process with many Raft groups and objects",
      .servers = "processes with many Raft groups",
      .cluster_sizes = "3 to 5",
      .check = {"groups", "groups stay apart, objects stay intact, and space is freed"},
      .goals = {multi::kGoalNames.begin(), multi::kGoalNames.end()},
      .has_processes = true,
  };
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_STACK_INFO_H_
