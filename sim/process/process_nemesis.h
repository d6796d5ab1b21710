// ProcessNemesis injects the faults that any process can meet: those of the network, of disks and of clocks, pauses,
// crashes and shutdowns. A stack derives its nemesis from it, and adds its program's faults and procedures.
#ifndef LOCKSTEP_SIM_PROCESS_PROCESS_NEMESIS_H_
#define LOCKSTEP_SIM_PROCESS_PROCESS_NEMESIS_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>

#include "runtime/clock.h"
#include "sim/disturbances.h"
#include "sim/process/moments.h"
#include "sim/process/stack_context.h"
#include "sim/process/supervisor.h"

namespace lockstep::sim {

class ProcessNemesis {
 public:
  // `context` outlives this object.
  explicit ProcessNemesis(StackContext& context)
      : world_(context.world), stack_(context), tick_timer_(context.tasks), cut_timer_(context.tasks) {}
  virtual ~ProcessNemesis() = default;

  // Begins to inject faults, once per Scenario::fault_interval_micros.
  void Start();
  // In half of the runs, also injects faults right after some Moments, and within writes to connections. Call it before
  // Start.
  void MaybeAimAtMoments();
  // Injects no further fault, and repairs the network and the disks.
  void Heal();
  // Gives each fault one opportunity.
  void InjectFaults();
  // Returns the parts of Disturbances::Stack that all stacks of processes share.
  Disturbances::Stack MakeStack();
  // After Heal, injects faults for another `micros`, and then heals again.
  void Relapse(int64_t micros);
  // Declares that an operator has disturbed the processes until now.
  void ExtendUnrest() { calm_micros_ = std::max(calm_micros_, world_.now); }
  // Returns the time at which the last pause or stall ends. Those may outlast Heal.
  int64_t calm_micros() const { return calm_micros_; }

 protected:
  // Injects the stack's own faults. It is also called after Heal, when World::Strikes is always false.
  virtual void InjectOwnFaults() = 0;

  // Decides at random whether `fault` strikes. If so, it reports the fault and returns a random supervisor whose
  // process can be stopped, and which `is_wanted` accepts unless that is null. Otherwise it returns null.
  Supervisor* Victim(Fault fault, const std::function<bool(Supervisor&)>& is_wanted = nullptr);

  World& world_;

 private:
  // An Aim makes one fault strike for certain, and at `server` if that is a possible victim.
  struct Aim {
    Fault fault;
    uint32_t server;
  };

  void Repair();
  void Tick();
  void OnMoment(uint32_t server, Moment moment);
  void Ambush(uint32_t server);
  bool Strikes(Fault fault) { return aim_.has_value() ? aim_->fault == fault : world_.Strikes(fault); }

  int64_t DrawEnd(int64_t durations);
  void Pause(TaskList& tasks);
  void Cut(LinkSet links);
  void InjectNetworkFaults();
  void InjectDiskFaults();
  void InjectClockFaults();
  void EndProcesses();

  StackContext& stack_;
  int64_t calm_micros_ = 0;
  bool has_ticked_ = false;
  std::optional<Aim> aim_;
  std::array<uint32_t, kOddsOfMoments.size()> ambushes_{};  // Counts the ambushes at each kind of moment.
  runtime::Timer tick_timer_;
  runtime::Timer cut_timer_;
  runtime::Timer relapse_timer_{stack_.tasks};
  runtime::Timer ambush_timer_{stack_.tasks};
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_PROCESS_NEMESIS_H_
