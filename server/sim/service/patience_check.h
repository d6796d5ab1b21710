// PatienceCheck holds a member to when it may, and when it must, send its clients away. It measures true time.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_PATIENCE_CHECK_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_PATIENCE_CHECK_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/state.h"
#include "server/rpc/rpc.h"
#include "sim/scenario.h"

namespace lockstep::sim {

class PatienceCheck {
 public:
  explicit PatienceCheck(const Scenario& scenario);

  // Call this after each event of the member. `slices` rises while a long command advances.
  void Observe(int64_t now_micros, const State& state, uint64_t slices);
  // Call this when the state machine has executed a command. The core hears of that only once the state is on disk,
  // which can be much later.
  void OnExecuted() { has_executed_ = true; }
  // Call this once per election timeout while the member runs.
  void Tick(const State& state);

  // Returns what is wrong if a call of `method` that began at `begun_micros` has ended with `status`, or an empty
  // string.
  std::string FindEarlyEnd(std::string_view method, int64_t begun_micros, const server::RpcStatus& status) const;
  // Returns true if a watch that has been open for `ticks` should have been sent away by now.
  bool IsDismissalOverdue(int64_t ticks) const;

 private:
  const int64_t timeout_micros_;       // An election timeout takes this long on the fastest clock.
  const int64_t jump_micros_;          // A clock may jump by this much.
  std::optional<int64_t> led_micros_;  // The member last had a leader at this time.
  int64_t moved_micros_ = 0;           // It last executed something, or had nothing to apply, at this time.
  // These are the last times at which it had a reason to refuse a call that requires a leader, to send renewals away,
  // and to send other calls away.
  int64_t cut_off_micros_ = INT64_MIN;
  int64_t stalled_micros_ = INT64_MIN;
  int64_t long_stalled_micros_ = INT64_MIN;

  Index applied_index_ = 0;
  bool has_executed_ = false;  // The state machine has executed a command since the last event.
  uint64_t slices_ = 0;
  NodeId leader_ = kNoNode;
  Term term_ = 0;
  std::optional<int64_t> busy_since_micros_;  // The log has had entries that are not applied since this time.
  int64_t slowest_micros_ = 0;                // No entry has taken longer than this to be applied.
  int calm_periods_ = 0;                      // This many busy periods have ended under the current leader.
  int64_t stalled_ticks_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_PATIENCE_CHECK_H_
