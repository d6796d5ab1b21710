#include "sim/node_runner.h"

#include <memory>

#include "sim/core/core_cluster.h"
#include "sim/full/application.h"
#include "sim/full/stack_cluster.h"
#include "sim/simulation.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

RunResult RunNodes(const ApplicationMaker& make, const Scenario& scenario, Choices& choices, Observer* observer,
                   const Checks& checks) {
  World world(scenario, choices, observer, checks);
  const std::unique_ptr<Cluster> cluster = MakeStackCluster(world, make(world));
  return Simulation(world, *cluster).Run();
}

RunResult RunCoreOrFull(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.stack == Stack::kFull) {
    const auto make = [](World& world) {
      return MakeMapApplication(world.commands, world.scenario.session_ttl_millis);
    };
    return RunNodes(make, scenario, choices, observer, checks);
  }
  if (scenario.stack != Stack::kCore) return RefuseStack(scenario.stack);
  World world(scenario, choices, observer, checks);
  const std::unique_ptr<Cluster> cluster = MakeCoreCluster(world);
  return Simulation(world, *cluster).Run();
}

}  // namespace lockstep::sim
