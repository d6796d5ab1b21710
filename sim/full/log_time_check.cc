#include "sim/full/log_time_check.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "sim/full/goals.h"

namespace lockstep::sim {
namespace {

constexpr int64_t kMicrosPerMilli = 1000;

}  // namespace

void LogTimeCheck::OnStamped(int64_t millis) {
  stamps_.try_emplace(millis, Stamp{world_.now, world_.now}).first->second.last_micros = world_.now;
}

void LogTimeCheck::OnApplied(NodeId node, LogPosition last, int64_t millis) {
  CheckMonotonic(node, last.index, millis);
  if (millis > highest_millis_) CheckRate(node, last.term, millis);
}

// Checks that log timestamps never decrease as the log index grows. The timestamps of all nodes go into one table,
// keyed by log index, so the check also holds across nodes, restarts and snapshots.
void LogTimeCheck::CheckMonotonic(NodeId node, Index index, int64_t millis) {
  const auto at = times_.try_emplace(index, millis).first;
  const auto differs = [&](const auto& other) {
    world_.Fail("LogTimeMonotonicProp", node,
                absl::StrCat("log time is ", millis, " ms at index ", index, ", and ", other->second, " ms at index ",
                             other->first));
  };
  if (at->second != millis) differs(at);
  if (at != times_.begin() && std::prev(at)->second > millis) differs(std::prev(at));
  if (std::next(at) != times_.end() && std::next(at)->second < millis) differs(std::next(at));
}

// Checks that, between any two commands, the log timestamp advances by no more than the true elapsed time plus the
// clocks' errors.
void LogTimeCheck::CheckRate(NodeId node, Term term, int64_t millis) {
  const auto stamp = stamps_.find(millis);
  if (stamp == stamps_.end()) {
    return world_.Fail("LogTimeFromLeaderProp", node,
                       absl::StrCat("log time is ", millis, " ms, which no leader has written into a command"));
  }
  // In each term, the leader advances the log timestamp by the difference of two clock readings. Each reading may be
  // off by the clock's error, so twice that error is allowed per term.
  const Scenario& scenario = world_.scenario;
  const int64_t error =
      scenario.clock_error_max_micros + (world_.now * scenario.clock_drift_ppm_max + 999'999) / 1'000'000;
  const int64_t allowed = 2 * error * static_cast<int64_t>(term) + kMicrosPerMilli;
  const int64_t gained = millis * kMicrosPerMilli - stamp->second.last_micros - least_lead_micros_;
  if (gained > allowed) {
    return world_.Fail("LogTimeNotAheadProp", node,
                       absl::StrCat("at ", millis, " ms, log time has gained ", gained,
                                    " us on true time; the clocks' errors explain at most ", allowed, " us"));
  }
  least_lead_micros_ = std::min(least_lead_micros_, millis * kMicrosPerMilli - stamp->second.first_micros);
  Reach(world_, NodeGoal::kLogTimeAdvanced);
  if (highest_millis_ != 0 && term > highest_term_) Reach(world_, NodeGoal::kLogTimeOutlivedLeader);
  highest_millis_ = millis;
  highest_term_ = term;
}

}  // namespace lockstep::sim
