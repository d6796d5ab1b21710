#include "sim/run.h"

#include <utility>

#include "sim/full/application.h"
#include "sim/node_runner.h"
#include "sim/service/service_application.h"

namespace lockstep::sim {

RunResult Run(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.stack != Stack::kService) return RunCoreOrFull(scenario, choices, observer, checks);
  return RunNodes([](World& world) { return MakeServiceApplication(world); }, scenario, choices, observer, checks);
}

Runner RunnerWith(ApplicationMaker make) {
  return
      [make = std::move(make)](const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
        if (scenario.stack != Stack::kFull) return Run(scenario, choices, observer, checks);
        return RunNodes(make, scenario, choices, observer, checks);
      };
}

}  // namespace lockstep::sim
