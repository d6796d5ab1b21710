// These runners need neither the key-value store nor RocksDB. A program that never names Run (run.h), not even as the
// default of an option, need not build the store.
#ifndef LOCKSTEP_SIM_NODE_RUNNER_H_
#define LOCKSTEP_SIM_NODE_RUNNER_H_

#include <functional>
#include <memory>

#include "sim/run.h"

namespace lockstep::sim {

class Application;
class World;

using ApplicationMaker = std::function<std::unique_ptr<Application>(World&)>;

// Runs whole nodes with the application from `make`.
RunResult RunNodes(const ApplicationMaker& make, const Scenario& scenario, Choices& choices, Observer* observer,
                   const Checks& checks);

// Runs the stacks `core` and `full`. Any other one is reported as the violation UnsupportedStack.
RunResult RunCoreOrFull(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                        const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_NODE_RUNNER_H_
