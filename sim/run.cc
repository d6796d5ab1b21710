#include "sim/run.h"

#include <string>
#include <utility>

#include "sim/core/core_cluster.h"
#include "sim/full/application.h"
#include "sim/full/stack_cluster.h"
#include "sim/runner.h"
#include "sim/service/service_application.h"
#include "sim/simulation.h"

namespace lockstep::sim {
namespace {

std::unique_ptr<Cluster> MakeCluster(World& world) {
  switch (world.scenario.stack()) {
    case Stack::kFull:
      return MakeStackCluster(world, MakeMapApplication(world.commands, world.scenario.session_ttl_millis));
    case Stack::kService:
      return MakeStackCluster(world, MakeServiceApplication(world));
    case Stack::kMember:
    case Stack::kMulti:
    case Stack::kApplication:
    case Stack::kCore:
      break;
  }
  return MakeCoreCluster(world);
}

}  // namespace

RunResult Run(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.member_stack || scenario.multi_stack || scenario.application_stack) {
    RunResult refused;
    refused.violation = {
        .property = "UnsupportedStack",
        .evidence = std::string("this program does not link the ") + ToString(scenario.stack()) + " stack"};
    return refused;
  }
  World world(scenario, choices, observer, checks);
  const std::unique_ptr<Cluster> cluster = MakeCluster(world);
  return Simulation(world, *cluster).Run();
}

Runner RunnerWith(ApplicationMaker make) {
  return [make = std::move(make)](const Scenario& scenario, Choices& choices, Observer* observer,
                                  const Checks& checks) {
    if (scenario.stack() != Stack::kFull) return Run(scenario, choices, observer, checks);
    World world(scenario, choices, observer, checks);
    const std::unique_ptr<Cluster> cluster = MakeStackCluster(world, make(world));
    return Simulation(world, *cluster).Run();
  };
}

}  // namespace lockstep::sim
