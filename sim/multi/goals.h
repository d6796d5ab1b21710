// This file lists the coverage goals: situations that a fuzzing campaign of the multi-group simulation must reach.
// The field Counters::service counts how often each goal is reached.
#ifndef LOCKSTEP_SIM_MULTI_GOALS_H_
#define LOCKSTEP_SIM_MULTI_GOALS_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace lockstep::sim::multi {

enum class Goal : uint8_t {
  kRecovered,
  kCleanShutdown,
  kStartInterrupted,
  kGroupsShareSync,
  kLogRewritten,
  kIdleGroupRewritten,
  kTornLogRecovered,
  kCrashWhileRewriting,
  kCrashWhileRemoving,
  kCrashWhileCollecting,
  kGroupCreated,
  kGroupDestroyed,
  kGroupRestored,
  kReplicaMoved,
  kLeaderMoved,
  kReplicaDeletedItself,
  kReplicaAddedAgain,
  kLostReplicaReplaced,
  kMessageForNoReplica,
  kMessageForOldReplica,
  kDestroyedIdRefused,
  kRemovedIdRefused,
  kVoterRemovalRefused,
  kOlderCopyRefused,
  kSnapshotInstalled,
  kCatchUpWaited,
  kQueueDropped,
  kLeaderBalanced,
  kMachineFailedAlone,
  kServedBesideStalledGroup,
  kStalledGroupAtBudget,
  kUploadCommitted,
  kRangeRead,
  kUploadAbandoned,
  kUploadExpired,
  kFullDiskReported,
  kChunksFetched,
  kChunkRepaired,
  kScrubRepaired,
  kDamagedReplicaReplaced,
  kPackRemoved,
  kPackRewritten,
};

inline constexpr auto kGoalNames = std::to_array<const char*>({
    "recovered after healing",
    "clean shutdown",
    "start interrupted",
    "groups share a sync",
    "log rewritten",
    "log rewritten with an idle group",
    "torn log recovered",
    "crash while rewriting the log",
    "crash while removing a replica",
    "crash while collecting packs",
    "group created",
    "group destroyed",
    "group restored from a backup",
    "replica moved",
    "leader's replica moved",
    "removed replica deleted itself",
    "replica added again",
    "lost replica replaced",
    "late message for a removed replica",
    "late message for an earlier incarnation",
    "destroyed group's id refused",
    "removed replica's id refused",
    "removal of a voter refused",
    "older copy refused",
    "snapshot installed",
    "catch-up waited for its turn",
    "longest send queue dropped",
    "leader given to another process",
    "machine failed alone",
    "served beside a stalled group",
    "stalled group reached its budget",
    "upload committed",
    "range read",
    "upload abandoned",
    "upload expired under its writer",
    "full disk reported to a client",
    "chunks fetched for a snapshot",
    "damaged chunk repaired",
    "rotten packs repaired by a scrub",
    "damaged replica replaced",
    "pack removed",
    "thin pack rewritten",
});
static_assert(kGoalNames.size() == static_cast<size_t>(Goal::kPackRewritten) + 1);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_GOALS_H_
