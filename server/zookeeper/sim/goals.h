// This file lists the coverage goals of the ZooKeeper clients: situations that some run in a campaign of whole-server
// simulations (server/sim/member) must reach.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_GOALS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_GOALS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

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
  kLockAfterRecovery,
  kEphemeralExported,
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
    "zk: lock after a recovery",
    "zk: ephemeral exported",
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

// A RequestGoal is reached when a client sends such a request. The numbers are those of ZooKeeper's protocol.
struct RequestGoal {
  const char* name;
  int32_t opcode;
  std::optional<int32_t> mode;
  std::string_view scheme;  // If this is not empty, the request's ACL begins with it.
};

// The counters of these goals follow those of the goals above.
inline constexpr auto kRequestGoals = std::to_array<RequestGoal>({
    {"zk: closeSession", -11},
    {"zk: create", 1, 0},
    {"zk: create ephemeral", 1, 1},
    {"zk: create sequential", 1, 2},
    {"zk: ephemeral sequential", 1, 3},
    {"zk: delete", 2},
    {"zk: exists", 3},
    {"zk: getData", 4},
    {"zk: setData", 5},
    {"zk: getACL", 6},
    {"zk: setACL", 7},
    {"zk: getChildren", 8},
    {"zk: sync", 9},
    {"zk: ping", 11},
    {"zk: getChildren2", 12},
    {"zk: check", 13},
    {"zk: multi", 14},
    {"zk: create2", 15},
    {"zk: reconfig", 16},
    {"zk: checkWatches", 17},
    {"zk: unwatch children", 18, 1},
    {"zk: unwatch data", 18, 2},
    {"zk: unwatch any", 18, 3},
    {"zk: unwatch persistent", 18, 4},
    {"zk: unwatch recursive", 18, 5},
    {"zk: createContainer", 19, 4},
    {"zk: createTTL", 21, 5},
    {"zk: createTTL sequential", 21, 6},
    {"zk: multiRead", 22},
    {"zk: auth", 100},
    {"zk: setWatches", 101},
    {"zk: sasl", 102},
    {"zk: getEphemerals", 103},
    {"zk: getAllChildrenNumber", 104},
    {"zk: setWatches2", 105},
    {"zk: addWatch", 106, 0},
    {"zk: addWatch recursive", 106, 1},
    {"zk: whoAmI", 107},
    {"zk: setACL world", 7, {}, "world"},
    {"zk: setACL digest", 7, {}, "digest"},
    {"zk: setACL auth", 7, {}, "auth"},
    {"zk: setACL ip", 7, {}, "ip"},
    {"zk: setACL sasl", 7, {}, "sasl"},
    {"zk: setACL x509", 7, {}, "x509"},
});

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_GOALS_H_
