#include "server/sim/service/disk_runner.h"

#include "server/sim/service/disk_application.h"
#include "sim/table_runner.h"

namespace lockstep::sim {

RunResult RunWithDiskEngine(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.stack != Stack::kService) return RunWithTables(scenario, choices, observer, checks);
  if (!scenario.disk_engine) return Run(scenario, choices, observer, checks);
  return RunDurableNodes(MakeDiskServiceApplication, scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
