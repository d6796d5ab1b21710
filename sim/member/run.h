// Runs a scenario of Stack::kMember: whole key-value servers with their operator and clients, in virtual time.
//
// This header is separate from sim/run.h, so that only the programs that need the server link it.
#ifndef LOCKSTEP_SIM_MEMBER_RUN_H_
#define LOCKSTEP_SIM_MEMBER_RUN_H_

#include "sim/run.h"

namespace lockstep::sim {

// Runs any kind of scenario. Kinds that have no simulation loop of their own are passed to RunWithDiskEngine.
RunResult RunAnyStack(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                      const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_MEMBER_RUN_H_
