// These runners need neither the key-value store nor RocksDB. A program that never names Run (run.h), not even as the
// default of an option, need not build the store.
#ifndef LOCKSTEP_SIM_NODE_RUNNER_H_
#define LOCKSTEP_SIM_NODE_RUNNER_H_

#include "sim/runner.h"

namespace lockstep::sim {

// Runs whole nodes with the application from `make`.
RunResult RunNodes(const ApplicationMaker& make, const Scenario& scenario, Choices& choices, Observer* observer,
                   const Checks& checks);

// Runs the stacks `core` and `full`. Any other one is reported as the violation UnsupportedStack.
RunResult RunCoreOrFull(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                        const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_NODE_RUNNER_H_
