// This file has the simulation loop for whole key-value servers, and the liveness checks after the faults have ended.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_SIMULATION_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_SIMULATION_H_

#include "sim/run.h"

namespace lockstep::sim::member {

// Requires: scenario.stack is Stack::kMember.
RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer = nullptr, const Checks& checks = {});

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_SIMULATION_H_
