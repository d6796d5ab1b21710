#include "server/sim/service/patience_check.h"

#include <algorithm>
#include <utility>

#include "kvsm/errors.h"

namespace lockstep::sim {

PatienceCheck::PatienceCheck(const Scenario& scenario)
    : timeout_micros_(scenario.election_timeout_micros * 1'000'000 / (1'000'000 + scenario.clock_drift_ppm_max)),
      jump_micros_(2 * scenario.clock_error_max_micros) {}

void PatienceCheck::Observe(int64_t now_micros, const State& state, uint64_t slices) {
  if (!led_micros_.has_value() || now_micros - *led_micros_ >= 3 * timeout_micros_) cut_off_micros_ = now_micros;
  if (state.leader != kNoNode) led_micros_ = now_micros;

  if (now_micros - moved_micros_ >= timeout_micros_ * 9 / 10) stalled_micros_ = now_micros;
  if (now_micros - moved_micros_ >= timeout_micros_ * 29 / 10) long_stalled_micros_ = now_micros;
  const bool has_applied = std::exchange(applied_index_, state.applied_index) != state.applied_index;
  const bool has_executed = std::exchange(has_executed_, false);
  const bool has_moved =
      std::exchange(slices_, slices) != slices || has_executed || state.commit_index <= state.applied_index;
  if (has_moved) moved_micros_ = now_micros;
  if (has_moved || has_applied) stalled_ticks_ = 0;

  if (has_applied) slowest_micros_ = std::max(slowest_micros_, now_micros - busy_since_micros_.value_or(now_micros));
  if (state.applied_index < state.log.last_index()) {
    busy_since_micros_ = busy_since_micros_.value_or(now_micros);
  } else if (std::exchange(busy_since_micros_, std::nullopt).has_value()) {
    ++calm_periods_;
  }
  if (leader_ != state.leader || term_ != state.current_term) calm_periods_ = 0;
  leader_ = state.leader;
  term_ = state.current_term;
}

void PatienceCheck::Tick(const State& state) {
  const NodeSet& voters = state.configuration().voters;
  const bool has_others = std::ranges::any_of(voters, [&state](NodeId voter) { return voter != state.id; });
  stalled_ticks_ = has_others && state.commit_index > state.applied_index ? stalled_ticks_ + 1 : 0;
}

std::string PatienceCheck::FindEarlyEnd(std::string_view method, int64_t begun_micros,
                                        const server::RpcStatus& status) const {
  if (status.text == kvsm::InfoOf(kvsm::Error::kNoLeader).text && cut_off_micros_ < begun_micros) {
    return "fails for lack of a leader, although the member has had one within three election timeouts";
  }
  const int64_t stalled_micros = method.ends_with("/LeaseKeepAlive") ? stalled_micros_ : long_stalled_micros_;
  if (status.text.ends_with("use another member") && stalled_micros < begun_micros) {
    return "is sent away, although no committed entry has waited long enough";
  }
  return "";
}

// Right after an election, the member knows only how long its vote took to write, so nothing is required then.
bool PatienceCheck::IsDismissalOverdue(int64_t ticks) const {
  return calm_periods_ >= 2 &&
         (std::min(ticks, stalled_ticks_) - 5) * timeout_micros_ > 4 * (slowest_micros_ + jump_micros_);
}

}  // namespace lockstep::sim
