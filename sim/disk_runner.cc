#include "sim/disk_runner.h"

#include <memory>

#include "sim/full/map_application.h"
#include "sim/full/stack_cluster.h"
#include "sim/rocks/table_map.h"
#include "sim/service/disk_application.h"
#include "sim/simulation.h"
#include "sim/world.h"

namespace lockstep::sim {

namespace {

std::unique_ptr<Application> MakeApplication(World& world) {
  const Scenario& scenario = world.scenario;
  if (scenario.stack() == Stack::kFull) {
    return MakeMapApplication(world.commands, scenario.session_ttl_millis, OpenTableMap);
  }
  return MakeDiskServiceApplication(world);
}

}  // namespace

RunResult RunWithDiskEngine(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  const bool has_engine = scenario.stack() == Stack::kFull || scenario.stack() == Stack::kService;
  if (!scenario.disk_engine || !has_engine) return Run(scenario, choices, observer, checks);
  Scenario with_disks = scenario;
  if (with_disks.durable_every == 0) with_disks.durable_every = 1;
  World world(with_disks, choices, observer, checks);
  const std::unique_ptr<Cluster> cluster = MakeStackCluster(world, MakeApplication(world));
  return Simulation(world, *cluster).Run();
}

}  // namespace lockstep::sim
