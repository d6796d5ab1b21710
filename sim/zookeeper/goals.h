// This file lists the coverage goals of the ZooKeeper clients: situations that some run in a campaign of whole-server
// simulations (sim/member) must reach.
#ifndef LOCKSTEP_SIM_ZOOKEEPER_GOALS_H_
#define LOCKSTEP_SIM_ZOOKEEPER_GOALS_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace lockstep::sim::zk {

enum class Goal : uint8_t {
  kSessionOpened,
  kSessionMoved,
  kSessionClosed,
  kSessionExpiredByOwner,
  kSessionExpiredByLog,
  kExpiryReported,
  kWrongPasswordRefused,
  kFutureZxidRefused,
  kOldReleaseWaitedFor,
  kElectionSurvived,
  kCutOffDropped,
  kWriteSkipped,
  kReadBetweenWrites,
  kMultiApplied,
  kMultiFailed,
  kPermissionDenied,
  kNoSpace,
  kEphemeralExpired,
  kIdleNodeDeleted,
  kOneShotEvent,
  kPersistentEvent,
  kRecursiveEvent,
  kEventWithheld,
  kWatchRemoved,
  kWatchRestored,
  kWatchCaughtUp,
  kLockAwaited,
  kLockAcquired,
  kLockLost,
  kBadFrameRefused,
  kWordAnswered,
  kStalledClientStopped,
  kReloadedFromMemory,
  kReloadedFromDisk,
  kSnapshotInstalled,
  kZnodesInherited,
  kInheritedSessionRefused,
  kSaslLogin,
  kKerberosLogin,
  kFailedLoginTolerated,
  kImportRehearsed,
  kIncompleteImport,
  kLoginRequired,
  kReadOnlyServed,
  kHalfCloseAnswered,
  kRecovered,
};

// These are the names of the coverage goals, in the order of the enumeration above.
inline constexpr auto kGoalNames = std::to_array<const char*>({
    "zk: session opened",
    "zk: session moved",
    "zk: session closed",
    "zk: expired by its member",
    "zk: expired by the log",
    "zk: expiry reported",
    "zk: wrong password refused",
    "zk: future zxid refused",
    "zk: old release waited for",
    "zk: election survived",
    "zk: cut-off member dropped",
    "zk: repeated or early write",
    "zk: read between writes",
    "zk: multi applied",
    "zk: multi failed",
    "zk: permission denied",
    "zk: no space",
    "zk: ephemeral expired",
    "zk: container or TTL gone",
    "zk: one-shot event",
    "zk: persistent event",
    "zk: recursive event",
    "zk: event withheld by ACL",
    "zk: watch removed",
    "zk: watch restored",
    "zk: watch caught up",
    "zk: lock awaited",
    "zk: lock acquired",
    "zk: lock lost",
    "zk: bad frame refused",
    "zk: four-letter word",
    "zk: stalled client stopped",
    "zk: memory engine restarted",
    "zk: disk engine restarted",
    "zk: snapshot installed",
    "zk: znodes inherited",
    "zk: old session refused",
    "zk: SASL login",
    "zk: Kerberos login",
    "zk: failed login tolerated",
    "zk: dry run beside writes",
    "zk: incomplete import",
    "zk: login required",
    "zk: read-only mode",
    "zk: half-close answered",
    "zk: recovered",
});
static_assert(kGoalNames.size() == static_cast<size_t>(Goal::kRecovered) + 1);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SIM_ZOOKEEPER_GOALS_H_
