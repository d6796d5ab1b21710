#include "extras/groups/sim/simulation.h"

#include <cstdint>
#include <vector>

#include "extras/groups/sim/nemesis.h"
#include "extras/groups/sim/recovery.h"
#include "extras/groups/sim/site.h"
#include "sim/process/run_result.h"

namespace lockstep::sim::multi {
namespace {

constexpr int64_t kTwinTimeouts = 8;

class Simulation {
 public:
  Simulation(World& world, const Tuning& tuning)
      : world_(world),
        context_(world, tuning),
        operator_(context_, hosts_),
        workload_(context_),
        nemesis_(context_, hosts_, operator_, workload_),
        recovery_(context_, hosts_, operator_, workload_, nemesis_) {
    for (const NodeId process : context_.processes) hosts_.emplace_back(context_, process.number);
  }
  // The processes are destroyed first, because their callbacks refer to the operator and the clients.
  ~Simulation() {
    for (Host& host : hosts_) host.Retire();
  }

  HistoryVerdict Run() {
    if (context_.has_fault(Fault::kForeignCopy)) nemesis_.SetTwins(RunTwin());
    for (uint32_t group = 0; group < context_.tuning.first_groups; ++group) operator_.CreateGroup();
    if (world_.scenario.steady_load) context_.MeasureBeforeFaults(recovery_.load());
    workload_.Start();
    nemesis_.MaybeAimAtMoments();
    nemesis_.Start();
    world_.scenario.has_disturbances() ? recovery_.RunDisturbances() : context_.RunFaultPhase();
    if (!world_.failed() && world_.checks.heals) {
      nemesis_.Heal();
      recovery_.Run();
    }
    return world_.failed() || !world_.checks.history ? HistoryVerdict::kNotChecked : workload_.Finish();
  }

 private:
  // Runs another store with the same ids and options for a short time without faults, and returns its disks.
  std::vector<runtime::MemoryDisk> RunTwin() {
    Scenario scenario = world_.scenario;
    scenario.fault_ppm = {};
    scenario.rare_process = 0;
    scenario.disturbances = {};
    scenario.steady_load = false;
    scenario.safety_micros = kTwinTimeouts * scenario.pace_micros();
    Choices choices = Choices::Seeded(~world_.choices.Bits());
    Checks checks = world_.checks;
    checks.heals = false;
    World world(scenario, choices, nullptr, checks);
    Simulation twin(world, context_.tuning);
    const RunResult result = RunToResult(world, [&twin] { return twin.Run(); });
    if (result.violation.has_value())
      world_.Fail(result.violation->property, kNoNode, "in the twin: " + result.violation->evidence);
    std::vector<runtime::MemoryDisk> disks;
    for (const Host& host : twin.hosts_) disks.push_back(host.disk().Clone());
    return disks;
  }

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
  if (scenario.fault_ppm[Fault::kCarelessOperator] != 0) return SimulateCarelessOperator(world);
  Simulation simulation(world, DrawTuning(world));
  return RunToResult(world, [&simulation] { return simulation.Run(); });
}

}  // namespace lockstep::sim::multi
