// The situations that a campaign of the member stack must reach. Counters::service counts them.
#ifndef LOCKSTEP_SIM_MEMBER_GOALS_H_
#define LOCKSTEP_SIM_MEMBER_GOALS_H_

#include <array>
#include <cstddef>
#include <cstdint>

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
  kStalledClientPaused,
};

// The names are in the order of the enumeration.
inline constexpr auto kGoalNames = std::to_array<const char*>({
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
    "stalled client paused",
});
static_assert(kGoalNames.size() == static_cast<size_t>(Goal::kStalledClientPaused) + 1);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_GOALS_H_
