#include "sim/table_runner.h"

#include "sim/full/map_application.h"
#include "sim/node_runner.h"
#include "sim/rocks/table_map.h"
#include "sim/world.h"

namespace lockstep::sim {

RunResult RunDurableNodes(const ApplicationMaker& make, Scenario scenario, Choices& choices, Observer* observer,
                          const Checks& checks) {
  if (scenario.durable_every == 0) scenario.durable_every = 1;
  return RunNodes(make, scenario, choices, observer, checks);
}

RunResult RunWithTables(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (!scenario.disk_engine || scenario.stack != Stack::kFull)
    return RunCoreOrFull(scenario, choices, observer, checks);
  const auto make = [](World& world) {
    return MakeMapApplication(world.commands, world.scenario.session_ttl_millis, OpenTableMap);
  };
  return RunDurableNodes(make, scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
