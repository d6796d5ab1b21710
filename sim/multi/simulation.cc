#include "sim/multi/simulation.h"

#include <cstdint>

#include "sim/multi/nemesis.h"
#include "sim/multi/recovery.h"
#include "sim/process/run_result.h"

namespace lockstep::sim::multi {
namespace {

class Simulation {
 public:
  explicit Simulation(World& world)
      : world_(world),
        context_(world),
        operator_(context_, hosts_),
        workload_(context_),
        nemesis_(context_, hosts_, operator_, workload_),
        recovery_(context_, hosts_, operator_, workload_) {
    for (const NodeId process : context_.processes) hosts_.emplace_back(context_, process.number);
  }
  // The processes are destroyed first, because their callbacks refer to the operator and the clients.
  ~Simulation() {
    for (Host& host : hosts_) host.Retire();
  }

  HistoryVerdict Run() {
    for (uint32_t group = 0; group < context_.tuning.first_groups; ++group) operator_.CreateGroup();
    workload_.Start();
    nemesis_.Start();
    context_.RunFaultPhase();
    if (!world_.failed() && world_.checks.heals) {
      nemesis_.Heal();
      recovery_.Run(nemesis_.older_copy());
    }
    return world_.failed() || !world_.checks.history ? HistoryVerdict::kNotChecked : workload_.Finish();
  }

 private:
  World& world_;
  Context context_;
  Hosts hosts_;
  Operator operator_;
  Workload workload_;
  Nemesis nemesis_;
  Recovery recovery_;
};

}  // namespace

RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  World world(scenario, choices, observer, checks);
  Simulation simulation(world);
  return RunToResult(world, [&simulation] { return simulation.Run(); });
}

}  // namespace lockstep::sim::multi
