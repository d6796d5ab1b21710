// This file has the main loop of the multi-group simulation (--stack=multi). It simulates processes that host many
// Raft groups, their operator and their clients.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_SIMULATION_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_SIMULATION_H_

#include "sim/run.h"

namespace lockstep::sim::multi {

// Requires: scenario.stack is Stack::kMulti.
RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer = nullptr, const Checks& checks = {});

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_SIMULATION_H_
