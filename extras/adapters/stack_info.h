// This file describes the stack `adapter` to campaigns, reports and shrinkers.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_STACK_INFO_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_STACK_INFO_H_

#include "extras/adapters/goals.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

inline StackInfo DescribeAdapterStack() {
  return {
      .id = Stack::kAdapter,
      .needs_adapter = true,
      .servers = "nodes",
      .cluster_sizes = "1 to 5",
      .default_seeds = 0,
      .goals = {adapter::kAdapterGoalNames.begin(), adapter::kAdapterGoalNames.end()},
      .unwanted_rows = {adapter::kRunDifferedName},
  };
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_STACK_INFO_H_
