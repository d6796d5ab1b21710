// A Runner runs one scenario. It is either Run (run.h), or a function that runs a user's application on whole nodes.
//
// Campaigns, recording, replay and shrinking take a Runner, so they do not depend on the application.
#ifndef LOCKSTEP_SIM_RUNNER_H_
#define LOCKSTEP_SIM_RUNNER_H_

#include <functional>
#include <memory>

#include "sim/run.h"

namespace lockstep::sim {

class Application;
class World;

// A Runner must be thread-safe.
using Runner = std::function<RunResult(const Scenario&, Choices&, Observer*, const Checks&)>;
using ApplicationMaker = std::function<std::unique_ptr<Application>(World&)>;

// Returns a Runner that runs Stack::kFull scenarios with an application from `make`, and passes the others to
// RunCoreOrFull (node_runner.h).
Runner RunnerWith(ApplicationMaker make);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RUNNER_H_
