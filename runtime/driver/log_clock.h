// LogClock: the time that a leader gives to commands. Sessions and the key-value store's leases expire by it.
//
//     log time   ... 70 71 | 71 72 73 ...        the machine stands still while nobody leads
//                 one leader   the next
//
// It goes on from where the log is once everything before the leader's term is applied, as the leader's monotonic clock
// does. So it never jumps: a date that is wrong, on a member or on a client, is of no account, and while a leader
// sleeps a majority elects another one. Until it is known commands say 0, which moves nothing.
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
  // `machine` may be null: then nothing is timed by OnApplied and Time.
  LogClock(const Clock& clock, TimedCommands* machine) : clock_(clock), machine_(machine) {}

  // Starts the clock. This node leads in `term`, has applied everything before it, and found the log at `log_millis`.
  void Begin(Term term, int64_t log_millis);
  // Returns true if this node gives the log its time. That ends with the term of Begin, or when it steps down.
  bool is_running(const State& state) const { return state.role == Role::kLeader && term_ == state.current_term; }
  // Returns the time for a command that is proposed now, or 0 if the clock is not running.
  int64_t Millis(const State& state) const;

  // Everything up to `applied` has been applied, and the machine may be asked. Calls Begin when it is time.
  void OnApplied(const State& state, Index applied);
  // The command as it is to be proposed.
  SharedBytes Time(const State& state, SharedBytes command) const;

 private:
  const Clock& clock_;
  TimedCommands* const machine_;
  Term term_ = 0;  // Of which the rest is known.
  int64_t base_millis_ = 0;
  int64_t base_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LOG_CLOCK_H_
