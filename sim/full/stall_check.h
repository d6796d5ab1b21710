// StallCheck checks how a node behaves while its state machine is stalled by the injected fault `apply-stall`.
//
// The liveness phase checks that a stalled leader transfers its leadership, by stalling a state machine permanently.
#ifndef LOCKSTEP_SIM_FULL_STALL_CHECK_H_
#define LOCKSTEP_SIM_FULL_STALL_CHECK_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/host.h"
#include "sim/world.h"

namespace lockstep::sim {

class StallCheck {
 public:
  // Condition says which injected faults affect the process at one step of its Raft core.
  struct Condition {
    bool is_machine_held = false;  // An injected stall keeps the state machine's thread from running work that is due.
    bool is_disk_held = false;
    bool was_paused = false;  // The process has been paused since its previous step.
  };

  // `started` is the node's state at the start of the process.
  StallCheck(World& world, const runtime::DriverOptions& options, const State& started);

  void OnStep(const Input& input, const State& state, Condition condition);
  void OnMachineStalled(const absl::Status& status);

 private:
  void CheckBacklog(const Input& input, const State& state, bool was_paused);
  void CheckReport(const State& state, Condition condition);

  World& world_;
  const uint64_t backlog_entries_max_;
  const int64_t apply_timeout_micros_;
  const Index last_at_start_;
  Index last_index_;
  std::optional<int64_t> full_since_;
  std::optional<int64_t> held_since_;
  bool is_reported_ = false;
  bool led_while_stalled_ = false;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_STALL_CHECK_H_
