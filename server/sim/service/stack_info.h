// This file describes the stack `service` to campaigns, reports and shrinkers.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_STACK_INFO_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_STACK_INFO_H_

#include <cstddef>
#include <vector>

#include "server/sim/service/goals.h"
#include "sim/stack_info.h"
#include "spec/properties/goals.h"

namespace lockstep::sim {

inline StackInfo DescribeServiceStack() {
  std::vector<const char*> goals(kServiceGoalCount);
  for (size_t i = 0; i < goals.size(); ++i) goals[i] = ToString(static_cast<ServiceGoal>(i));
  return {
      .id = Stack::kService,
      .description = "a Raft node with the key-value store and its clients",
      .servers = "Raft nodes with the key-value store",
      .takes_disk_engine = true,
      .check = {"key-value store", "transactions, watches and leases match a reference model"},
      .counts_core = true,
      .goals_title = "services",
      .goals = goals,
      // The services withdraw no request, and read by ReadIndex alone, because a leader's lease needs trusted clocks.
      .absent_rows = {"Cancel", "LeaseReadServed", "LeaseReadRefused"},
      // A write-ahead log confirms its writes in the order in which they were asked for.
      .unwanted_rows = {spec::Name(spec::Goal::kCompletionOutOfOrder)},
      .has_scenario_files = true,
      .beyond_core = "driver, files, connections, services",
  };
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_STACK_INFO_H_
