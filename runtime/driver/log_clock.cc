#include "runtime/driver/log_clock.h"

#include <algorithm>

namespace lockstep::runtime {

void LogClock::Begin(Term term, int64_t log_millis) {
  term_ = term;
  base_millis_ = log_millis;
  base_micros_ = clock_.ReadMonotonic().micros;
}

int64_t LogClock::Millis(const State& state) const {
  if (!is_running(state)) return 0;
  return base_millis_ + std::max<int64_t>(clock_.ReadMonotonic().micros - base_micros_, 0) / 1000;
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
