// LogClock provides the timestamps that a leader writes into commands. Sessions and key-value leases expire by them.
//
//     log time   ... 70 71 | 71 72 73 ...        log time stops while there is no leader
//                 one leader   the next
//
// "Log time" is the replicated clock that these timestamps form. Once a new leader has applied all entries of earlier
// terms, it resumes log time from the log's last timestamp, and advances it with its own monotonic clock. Log time
// therefore never jumps: wrong wall clocks on members or clients have no effect, and a suspended leader is replaced by
// an election. Until a new leader has resumed log time, its commands carry the timestamp 0, which does not advance it.
//
// Log time also stops soon after a quorum has last answered the leader, until one answers again. No client can renew
// anything meanwhile, and a leader that was paused or cut off together with its followers may keep its leadership.
#ifndef LOCKSTEP_RUNTIME_DRIVER_LOG_CLOCK_H_
#define LOCKSTEP_RUNTIME_DRIVER_LOG_CLOCK_H_

#include <cstdint>

#include "core/state.h"
#include "runtime/bytes.h"
#include "runtime/clock.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class LogClock {
 public:
  // If `machine` is null, OnApplied and Time have no effect. The clock runs for at most `silence_micros` after Observe
  // has last seen a quorum's answer. Choose more than a heartbeat interval plus the time between the calls of Observe.
  LogClock(const Clock& clock, TimedCommands* machine, int64_t silence_micros = INT64_MAX / 2)
      : clock_(clock), machine_(machine), silence_micros_(silence_micros) {}

  // Starts the clock at `log_millis`, the log's last timestamp. Requires: this node leads in `term`, and has applied
  // all entries of earlier terms.
  void Begin(Term term, int64_t log_millis);
  // Returns true if this node assigns the commands' timestamps, that is, it still leads in the term passed to Begin.
  bool is_running(const State& state) const { return state.role == Role::kLeader && term_ == state.current_term; }
  // Returns the timestamp for a command that is proposed now. Returns 0 unless this node is the leader and Begin has
  // been called for its current term.
  int64_t Millis(const State& state) const;
  // Keeps the clock running if a quorum has answered a round of heartbeats since the last call.
  void Observe(const State& state);

  // Calls Begin if this node is a new leader that has caught up. Call it when all entries up to `applied` are applied
  // and the state machine may be queried.
  void OnApplied(const State& state, Index applied);
  // Returns `command` with its timestamp, ready to be proposed.
  SharedBytes Time(const State& state, SharedBytes command) const;

 private:
  const Clock& clock_;
  TimedCommands* const machine_;
  const int64_t silence_micros_;
  Term term_ = 0;  // The starting point in `base_millis_` and `base_micros_` is valid only in this Raft term.
  int64_t base_millis_ = 0;
  int64_t base_micros_ = 0;
  int64_t stop_micros_ = 0;       // The clock stops at this time,
  uint64_t confirmed_round_ = 0;  // unless a quorum answers a round after this one.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LOG_CLOCK_H_
