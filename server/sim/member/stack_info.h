// This file describes the stack `member` to campaigns, reports and shrinkers.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_STACK_INFO_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_STACK_INFO_H_

#include "server/sim/member/goals.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

inline StackInfo DescribeMemberStack() {
  return {
      .id = Stack::kMember,
      .description = "all of lockstepd, with HTTP clients and operators",
      .servers = "key-value servers and their operator",
      .cluster_sizes = "1 to 5",
      .check = {"server", "both client protocols, and the operators' procedures"},
      .next_step = "",
      .goals = {member::kGoalNames.begin(), member::kGoalNames.end()},
      .has_processes = true,
  };
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_STACK_INFO_H_
