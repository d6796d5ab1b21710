#include "sim/disk_runner.h"

#include <memory>
#include <utility>

#include "kvsm/disk/database.h"
#include "runtime/memory/memory_files.h"
#include "sim/full/map_application.h"
#include "sim/full/stack_cluster.h"
#include "sim/rocks/disk_engine_options.h"
#include "sim/rocks/table_map.h"
#include "sim/service/service_application.h"
#include "sim/simulation.h"
#include "sim/world.h"

namespace lockstep::sim {

namespace {

std::unique_ptr<Application> MakeApplication(World& world) {
  const Scenario& scenario = world.scenario;
  if (scenario.stack() == Stack::kFull) {
    return MakeMapApplication(world.commands, scenario.session_ttl_millis, OpenTableMap);
  }
  return MakeServiceApplication(world,
                                [seed = scenario.seed](const ServerDisk& disk) -> std::shared_ptr<kvsm::Storage> {
                                  // SetPlace gives the simulated disk a mount path, so that the engine can hard-link a
                                  // received checkpoint's files. One seed in five skips it, so that they are copied.
                                  if (seed % 5 != 0) disk.disk.SetPlace("/disk");
                                  kvsm::DiskOptions options = SimulatedDiskOptions(disk, seed);
                                  options.folder = kStateFolder;
                                  auto database = kvsm::DiskDatabase::Open(options);
                                  if (!database.ok()) throw ProcessExit{database.status()};
                                  return *std::move(database);
                                });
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
