// Run is defined here, because it also runs the stack `service`.
#include "sim/run.h"

#include "server/sim/service/service_application.h"
#include "sim/full/application.h"
#include "sim/node_runner.h"

namespace lockstep::sim {

RunResult Run(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.stack != Stack::kService) return RunCoreOrFull(scenario, choices, observer, checks);
  return RunNodes([](World& world) { return MakeServiceApplication(world); }, scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
