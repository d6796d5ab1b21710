// This file lists the coverage goals for simulations of whole key-value servers: situations that some run in a campaign
// of many seeds must reach. Counters::service counts them.
#ifndef LOCKSTEP_SIM_MEMBER_GOALS_H_
#define LOCKSTEP_SIM_MEMBER_GOALS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/zookeeper/goals.h"

namespace lockstep::sim::member {

enum class Goal : uint8_t {
  kRecovered,
  kGrpcResponse,
  kJsonResponse,
  kCleanShutdown,
  kStartInterrupted,
  kSwitchedToDisk,
  kSwitchedToMemory,
  kSwitchInterrupted,
  kSnapshotInstalled,
  kDamageRefused,
  kDamageTolerated,
  kStatFailureRefused,
  kForeignCopyRefused,
  kOlderCopyRefused,
  kJoined,
  kJoinRetried,
  kPromoted,
  kRemoved,
  kRemovedMemberExited,
  kReplaced,
  kEmptyFounderKeptOut,
  kRestoredAlone,
  kRestoredTogether,
  kRestoreInterrupted,
  kPartialRestoreRefused,
  kForced,
  kForceInterrupted,
  kOldClusterServed,
  kInheritedKeysRead,
  kMixedVersionsServed,
  kVersionRaised,
  kAuthenticatedWrite,
  kPermissionRevoked,
  kProbeDuringReplay,
  kWebSocketResponse,
  kEventsWatched,
  kUnhealthyReported,
  kHashesCompared,
  kLeaseGranted,
  kBadRequestRefused,
  kUnreadResponsesHeld,
  kEtcdImported,
  kZooKeeperImported,
  kDamagedBackupRefused,
  kDifferentRestoreKeptOut,
  kFullDiskReported,
  kFullDiskFailedStart,
  kTypedLocalCall,
  kTypedRemoteCall,
  kTypedWriteRefused,
  kTypedWriteUnknown,
  kTypedEventsWatched,
  kTypedLockPassedOn,
  kTypedLockLost,
  kTypedLeaseKept,
  kTypedBackupSaved,
  kLockRetried,
  kHolderReported,
  kServedUnderLoad,
  kMajorityServed,
  kTypedSeriesWatched,
  kGeneratedRangeRepeated,
  kGeneratedCallDenied,
  kStalledClientEvicted,
  kStalledClientPaused,
};

// These are the names of the coverage goals, in the order of the enumeration above.
inline constexpr auto kOwnGoalNames = std::to_array<const char*>({
    "cluster recovered",
    "gRPC response",
    "JSON response",
    "clean shutdown",
    "start interrupted",
    "switched to disk",
    "switched to memory",
    "switch interrupted",
    "snapshot installed",
    "damage refused",
    "damage tolerated",
    "stat failure refused",
    "foreign copy refused",
    "older copy refused",
    "member joined",
    "join retried",
    "learner promoted",
    "member removed",
    "removed member exited",
    "member replaced",
    "empty founder kept out",
    "restored alone",
    "restored together",
    "restore interrupted",
    "partial restore refused",
    "new cluster forced",
    "forcing interrupted",
    "old cluster still served",
    "inherited keys read",
    "mixed versions served",
    "version raised by upgrade",
    "write by a user",
    "permission revoked",
    "probe during replay",
    "WebSocket response",
    "events watched",
    "unhealthy member reported",
    "hashes compared",
    "lease granted",
    "bad request refused",
    "unread responses held",
    "etcd directory imported",
    "ZooKeeper directory imported",
    "damaged backup refused",
    "different restore kept out",
    "full disk reported",
    "start failed on a full disk",
    "in-process call",
    "typed remote call",
    "typed write refused",
    "typed write unknown",
    "typed events watched",
    "lock passed on",
    "lock lost",
    "lease kept alive",
    "typed backup saved",
    "lock retried",
    "holder reported",
    "served under load",
    "a bare majority served",
    "generated typed calls watched",
    "generated range repeated",
    "generated call denied",
    "stalled client evicted",
    "stalled client paused",
});
static_assert(kOwnGoalNames.size() == static_cast<size_t>(Goal::kStalledClientPaused) + 1);

// This lists the names of all coverage goals: those above, followed by those of the ZooKeeper clients.
inline constexpr auto kGoalNames = [] {
  std::array<const char*, kOwnGoalNames.size() + zk::kGoalNames.size()> names{};
  std::ranges::copy(zk::kGoalNames, std::ranges::copy(kOwnGoalNames, names.begin()).out);
  return names;
}();

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_GOALS_H_
