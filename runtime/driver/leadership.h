// Leadership tells a program when it may act as the leader, so that it can fence its writes to external systems.
//
// A node gets OnLeading(term) once it is elected, has applied the entries of earlier terms, and is confirmed by a
// quorum. It may then act as the leader until OnSteppingDown(term), which it gets when its lease expires or is revoked.
//
// While a leader's lease is valid, no other node is elected (core/read.h), even if this one seems to have crashed.
// So as long as this node's thread runs, it gets OnSteppingDown before the next leader commits anything. If the whole
// process is paused, however, the lease may expire meanwhile. On resuming, the node calls OnSteppingDown first, but the
// program's other threads may write before that call, although there is a new leader. To be safe, the external storage
// must reject writes from earlier terms.
#ifndef LOCKSTEP_RUNTIME_DRIVER_LEADERSHIP_H_
#define LOCKSTEP_RUNTIME_DRIVER_LEADERSHIP_H_

#include <functional>
#include <utility>

#include "core/state.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class Leadership {
 public:
  struct Callbacks {
    std::function<void(Term)> leading;
    std::function<void(Term)> stepping_down;
  };
  Leadership(const Clock& clock, Scheduler& scheduler, Callbacks callbacks)
      : clock_(clock), callbacks_(std::move(callbacks)), timer_(scheduler) {}

  // Notifies the program if this node has gained or lost leadership. Call it after each step of the Raft core and
  // before performing the step's effects, so that the program is notified before any message that ends the lease is
  // sent.
  void Look(const State& state) {
    const LeaderState& leading = state.leading;
    const bool leads = state.role == Role::kLeader && state.options.lease_micros > 0 && !leading.lease_revoked &&
                       state.applied_index >= leading.term_start_index;
    if (!leads && term_ == 0) return;
    until_micros_ = leading.lease_until_micros;
    const int64_t left = Left();
    if (!leads || left <= 0 || (term_ != 0 && term_ != state.current_term)) End();
    if (!leads || left <= 0 || term_ != 0) return;
    term_ = state.current_term;
    timer_.Set(left, [this] { OnTimer(); });
    callbacks_.leading(term_);
  }

  // Checks whether the lease has expired. Call before any other work for the node, since the process may have paused.
  void Look() {
    if (term_ != 0 && Left() <= 0) End();
  }

  // Ends the current leadership, if any. Call when the node stops.
  void End() {
    if (term_ == 0) return;
    timer_.Stop();
    callbacks_.stepping_down(std::exchange(term_, 0));
  }

 private:
  int64_t Left() const {
    const Now now = clock_.ReadMonotonic();
    return until_micros_ - now.micros - now.error_micros;
  }

  void OnTimer() {
    // Recompute the lease's remaining time, because the lease has usually been extended since the timer was set.
    const int64_t left = Left();
    if (left <= 0) return End();
    timer_.Set(left, [this] { OnTimer(); });
  }

  const Clock& clock_;
  const Callbacks callbacks_;
  Term term_ = 0;  // Holds the term that was passed to OnLeading, or 0 if this node does not lead.
  int64_t until_micros_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LEADERSHIP_H_
