// This file has the run loop of the multi stack, which simulates processes that host many groups, their operator and
// their clients.
#ifndef LOCKSTEP_SIM_MULTI_SIMULATION_H_
#define LOCKSTEP_SIM_MULTI_SIMULATION_H_

#include "sim/run.h"

namespace lockstep::sim::multi {

// Requires: scenario.stack() is Stack::kMulti.
RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer = nullptr, const Checks& checks = {});

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_SIMULATION_H_
