// Silence lets the election timeout follow the worst recent delay. It measures the gaps between a leader's messages to
// a follower, and between a quorum's answers to a leader. The timeout in force is 3/2 of the worst gap that counts, and
// never less than the configured one. A gap is forgotten after 32 to 64 configured timeouts with a leader.
// spec/Silence.tla specifies the follower's side.
//
//   the gap                                                          counts for at most
//   is a crash, or has lasted over 10 configured timeouts            nothing: that is an outage
//   begins or ends with the leader's denial that it leads            nothing: it had no reason to send more
//   follows a transfer of its leadership                             nothing, for the same reason
//   is a pause of this node itself                                   nothing
//   has lasted over 2 timeouts in force, and another leader serves   nothing: the election was useful
//   has broken a connection                                          the configured timeout
//   is any other, such as the cause of a needless election           the configured timeout, or 3 times the worst gap
#ifndef LOCKSTEP_RUNTIME_DRIVER_SILENCE_H_
#define LOCKSTEP_RUNTIME_DRIVER_SILENCE_H_

#include <algorithm>
#include <cstdint>

#include "core/input.h"
#include "core/state.h"

namespace lockstep::runtime {

class Silence {
 public:
  explicit Silence(int64_t election_timeout_micros) : floor_micros_(election_timeout_micros) {}

  // Call this after each step of the core, with the new state.
  void OnStep(const Input& input, const State& state);
  // Takes the evidence that the node's leader has crashed.
  void OnLeaderGone() { gap_.is_leader_gone = true; }

  int64_t worst_micros() const { return std::max(worst_micros_, earlier_worst_micros_); }
  // Returns the election timeout in force.
  int64_t timeout_micros() const { return std::max(floor_micros_, worst_micros() / 2 * 3); }

 private:
  // A Gap is the time since the node has heard from `leader`, or from a quorum if it is that leader itself.
  struct Gap {
    NodeId leader;
    int64_t since_micros = 0;
    bool has_broken_connection = false;
    bool is_leader_gone = false;  // The leader has crashed, has handed over, or denies that it leads.
  };

  void Count(const Gap& gap, int64_t now_micros, bool may_be_long);

  const int64_t floor_micros_;
  Gap gap_;                       // This is the gap of the last leader that the node has known.
  Gap former_gap_;                // This is the gap of the leader before, until that one is heard again.
  bool has_given_up_ = false;     // The node has known no leader at some time during `gap_`.
  uint64_t confirmed_round_ = 0;  // A quorum had answered this round after the previous step.
  int64_t step_micros_ = 0;       // The previous step was at this time.
  int64_t period_micros_ = 0;     // The current period began at this time.
  int64_t worst_micros_ = 0;
  int64_t earlier_worst_micros_ = 0;  // This is the worst gap of the previous period.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_SILENCE_H_
