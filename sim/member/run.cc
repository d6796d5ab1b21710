#include "sim/member/run.h"

#include "sim/disk_runner.h"
#include "sim/member/simulation.h"
#include "sim/multi/simulation.h"

namespace lockstep::sim {

RunResult RunAnyStack(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  if (scenario.stack() == Stack::kMember) return member::Simulate(scenario, choices, observer, checks);
  if (scenario.stack() == Stack::kMulti) return multi::Simulate(scenario, choices, observer, checks);
  return RunWithDiskEngine(scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
