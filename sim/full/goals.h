// This file lists the coverage goals for simulations of whole nodes: situations that some run in a campaign of many
// seeds must reach. They add to the goals in spec/properties/goals.h.
#ifndef LOCKSTEP_SIM_FULL_GOALS_H_
#define LOCKSTEP_SIM_FULL_GOALS_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

class World;

enum class NodeGoal : uint8_t {
  kRefusedBeforeBootstrap,
  kCleanShutdown,
  kHandedOver,
  kMemberAdded,
  kMemberAddedAgain,
  kWrongAddressRefused,
  kPromoted,
  kPromotionRefused,
  kRemoved,
  kRemovalNoticed,
  kLogTimeAdvanced,
  kLogTimeOutlivedLeader,
  kLeaderClockStopped,
  kManyCallsInFlight,
  kSessionExpiredBetweenRetries,
  kAnnouncedAddressUsed,
  kStalledLeaderHandedOver,
  kBacklogFull,
  kStoppedByException,
  kLookupThrew,
  kRemovalRefused,
  kStaleReadRefused,
  kVersionRaised,
  kStatesCompared,
  kDivergenceNoticed,
  kBackupRestored,
  kDurableTakeover,
  kSessionsAdded,
  kSessionClosed,
};

// These are the names of the coverage goals, in the order of the NodeGoal enumeration.
inline constexpr auto kNodeGoalNames = std::to_array<const char*>({
    "refused before bootstrap",
    "clean shutdown",
    "handed over",
    "member added",
    "member's address set again",
    "wrong address refused",
    "learner promoted",
    "promotion refused",
    "member removed",
    "removal noticed",
    "log time advanced",
    "log time outlived a leader",
    "leader's clock stopped",
    "four calls in flight",
    "session expired between retries",
    "announced address used",
    "stalled leader handed over",
    "apply backlog full",
    "stopped by an exception",
    "lookup threw",
    "removal refused",
    "stale read refused",
    "cluster version raised",
    "states compared",
    "divergence noticed",
    "backup restored",
    "new cluster from a state on disk",
    "sessions added by a restore",
    "session closed",
});
static_assert(kNodeGoalNames.size() == static_cast<size_t>(NodeGoal::kSessionClosed) + 1);

// Counts `goal` in Counters::service. It does nothing unless the scenario uses Stack::kFull, because the other kinds
// of simulation use those counters for their own goals.
void Reach(World& world, NodeGoal goal);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_GOALS_H_
