#include "sim/multi/simulation.h"

#include <cstdint>

#include "sim/multi/nemesis.h"
#include "sim/multi/recovery.h"
#include "sim/process/run_result.h"

namespace lockstep::sim::multi {
namespace {

// A simulation run fails if this many scheduler tasks run without simulated time advancing.
constexpr uint64_t kTasksAtOneTimeMax = 200'000;

class Simulation {
 public:
  explicit Simulation(World& world)
      : world_(world),
        context_(world),
        operator_(context_, hosts_),
        workload_(context_),
        nemesis_(context_, hosts_, operator_, workload_),
        recovery_(context_, hosts_, operator_, workload_, [this] { RunNextTask(); }) {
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
    const Scenario& scenario = world_.scenario;
    while (!world_.failed() && world_.now < scenario.safety_micros && world_.step < scenario.steps_max) RunNextTask();
    if (!world_.failed() && world_.checks.heals) {
      nemesis_.Heal();
      recovery_.Run(nemesis_.older_copy());
    }
    return world_.failed() || !world_.checks.history ? HistoryVerdict::kNotChecked : workload_.Finish();
  }

 private:
  void RunNextTask() {
    Host* next = nullptr;
    int64_t due = context_.tasks.next_due().value_or(INT64_MAX);
    for (Host& host : hosts_) {
      const int64_t hosts_due = host.next_due().value_or(INT64_MAX);
      if (hosts_due >= due) continue;
      due = hosts_due;
      next = &host;
    }
    tasks_at_this_time_ = due == world_.now ? tasks_at_this_time_ + 1 : 0;
    if (tasks_at_this_time_ > kTasksAtOneTimeMax) {
      return world_.Fail("Liveness", next != nullptr ? next->id() : kNoNode, "tasks run in an endless loop");
    }
    world_.now = due;
    ++world_.events;
    next == nullptr ? context_.tasks.RunNext() : next->RunNextTask();
  }

  World& world_;
  Context context_;
  Hosts hosts_;
  Operator operator_;
  Workload workload_;
  Nemesis nemesis_;
  Recovery recovery_;
  uint64_t tasks_at_this_time_ = 0;
};

}  // namespace

RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  World world(scenario, choices, observer, checks);
  Simulation simulation(world);
  return RunToResult(world, [&simulation] { return simulation.Run(); });
}

}  // namespace lockstep::sim::multi
