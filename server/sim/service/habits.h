// Habits: what distinguishes the services and the clients of one run from another's, drawn as the run begins.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_HABITS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_HABITS_H_

#include <cstdint>

#include "sim/choices.h"
#include "sim/scenario.h"

namespace lockstep::sim {

inline constexpr uint64_t kThresholdDivisors[] = {1, 64, 1024};
inline constexpr int64_t kTokenTtlMillis = 800;

struct Habits {
  int64_t quota_bytes = 0;            // 0: none.
  uint64_t request_bytes_max = 0;     // 0: what servers have by themselves.
  uint64_t watch_overhead_bytes = 0;  // With it.
  bool changes_members = false;       // Clients do, and nobody else.
  uint64_t slice = 0;                 // Of long work, in one turn; 0: what servers have by themselves.
  bool has_users = false;             // Authentication is enabled, and some may see some keys only.
  uint64_t threshold_divisor = 1;     // As in server::ServiceOptions.
  uint64_t response_bytes_max = 0;    // 0 leaves the servers' default, which no run reaches.
  bool poisons_views = false;         // Servers that keep keys in memory use kvsm/memory/poisoning_engine.h.
  uint32_t old_version = 0;           // If not 0, server 1 supports only this cluster version until it restarts.
  int64_t state_check_elections = 0;  // The interval of the corruption check in election timeouts; 0 is the default.
  bool starves = false;               // At times, each turn of the services takes long (starving_scheduler.h).
  bool is_crowded = false;            // Many clients work on one subject, and hardly pause.
};

// The quietest answers give the default.
inline Habits DrawHabits(const Scenario& scenario, Choices& choices) {
  Habits habits;
  // So small that it is reached, and large enough for what no client can take away: leases' keys.
  static constexpr int64_t kQuotas[] = {0, 0, 0, 8'000, 16'000};
  habits.quota_bytes = kQuotas[choices.Below(5)];
  // The largest put fits.
  static constexpr uint64_t kRequests[] = {0, 0, 400};
  habits.request_bytes_max = kRequests[choices.Below(3)];
  habits.watch_overhead_bytes = 400 * choices.Below(2);
  // A founding table knows voters only. Members that were removed, and do not know it, may unseat leaders for ever
  // without PreVote and CheckQuorum: lockstepd has both.
  const bool may_change = scenario.founding_learners == 0 && scenario.options.pre_vote && scenario.options.check_quorum;
  habits.changes_members = may_change && choices.Below(2) == 1;
  // So small that what clients ask for takes many turns.
  static constexpr uint64_t kSlices[] = {0, 4, 30};
  habits.slice = kSlices[choices.Below(3)];
  habits.has_users = choices.Below(3) == 2;
  habits.threshold_divisor = kThresholdDivisors[choices.Below(3)];
  // Any single key fits, but the ranges of many keys do not.
  habits.response_bytes_max = choices.Below(4) == 3 ? 1200 : 0;
  habits.poisons_views = choices.Below(2) == 1;
  static constexpr uint32_t kOldVersions[] = {0, 0, 0, 0, 1, 2};
  habits.old_version = kOldVersions[choices.Below(6)];
  habits.state_check_elections = 5 * static_cast<int64_t>(choices.Below(2));
  habits.starves = choices.Below(2) == 1;
  // Only the disturbances may change the members, or make anybody wait.
  if (scenario.has_disturbances()) {
    habits.changes_members = habits.starves = false;
    habits.old_version = 0;
    habits.response_bytes_max = 0;
  }
  habits.is_crowded = scenario.think_time_max_micros == scenario.network_delay_max_micros;
  if (!habits.is_crowded) return habits;
  // A crowd would fill the quota at once. Its calls interleave only if they take several turns.
  habits.quota_bytes = 0;
  habits.changes_members = false;
  habits.slice = kSlices[1 + choices.Below(2)];
  habits.starves = true;
  return habits;
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_HABITS_H_
