#include "runtime/driver/log_clock.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {

void LogClock::Begin(Term term, int64_t log_millis) {
  term_ = term;
  base_millis_ = log_millis;
  base_micros_ = clock_.ReadMonotonic().micros;
  stop_micros_ = base_micros_ + silence_micros_;
}

int64_t LogClock::Millis(const State& state) const {
  if (!is_running(state)) return 0;
  const int64_t now = std::min(clock_.ReadMonotonic().micros, stop_micros_);
  return base_millis_ + std::max<int64_t>(now - base_micros_, 0) / 1000;
}

void LogClock::Observe(const State& state) {
  const uint64_t round = state.leading.confirmed_round;
  if (!is_running(state) || std::exchange(confirmed_round_, round) == round) return;
  const int64_t now = clock_.ReadMonotonic().micros;
  base_micros_ += std::max<int64_t>(now - stop_micros_, 0);
  stop_micros_ = std::max(stop_micros_, now + silence_micros_);
}

void LogClock::OnApplied(const State& state, Index applied) {
  const bool begins = machine_ != nullptr && state.role == Role::kLeader && term_ != state.current_term &&
                      applied >= state.leading.term_start_index;
  if (begins) Begin(state.current_term, machine_->log_millis());
}

SharedBytes LogClock::Time(const State& state, SharedBytes command) const {
  if (machine_ == nullptr) return command;
  return SharedBytes(machine_->ProposedAt(Millis(state), command.view()));
}

}  // namespace lockstep::runtime
