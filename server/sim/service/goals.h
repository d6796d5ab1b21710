// What runs of the services are to have done, for the table of a campaign.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_GOALS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_GOALS_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

enum class ServiceGoal : uint8_t {
  // Keys.
  kPut,
  kRange,
  kRangeInThePast,
  kRangeInParts,
  kDeferredRange,
  kSerializable,
  kSerializableBehind,  // Older than what is committed.
  kDeleted,
  kTxnThen,
  kTxnElse,
  kReadTxn,
  kCompaction,
  kReadCompacted,
  kTooLarge,
  kResponseTooLarge,
  kResponseOmitted,
  // Space.
  kNoSpace,       // Refused for want of it.
  kNoSpaceByLog,  // The same, by an alarm.
  kAlarmEnded,
  kRoomMade,  // A write went through after that.
  // Leases.
  kGranted,
  kKeptAlive,
  kKeptAliveTooLate,
  kRevoked,
  kExpired,
  kExpiredWithKeys,
  kTimeToLive,
  kLeaseOutlivedLeader,  // Kept alive in one term, and in a later one.
  // Watches.
  kWatchBegun,
  kWatchTold,
  kWatchFromThePast,
  kWatchResumed,
  kWatchResumedElsewhere,
  kWatchSlow,  // Its client took nothing for a while.
  kWatchCompacted,
  kWatchFragments,
  kWatchProgress,
  kWatchProgressAsked,
  // Lines of clients.
  kLocked,
  kLockedAfterWaiting,
  kUnlocked,
  kLockLost,  // With its lease.
  kElected,
  kProclaimed,
  kResigned,
  kLeaderAsked,
  kObserved,
  // Members.
  kVoterAdded,
  kLearnerAdded,
  kPromoted,
  kLearnerNotReady,
  kMemberRemoved,
  kLeaderRemoved,
  kMemberUpdated,
  kMembersListed,
  kMembersListedBehind,
  kMemberRefused,  // For the cluster's health.
  // Users.
  kUsersEnabled,
  kGuestServed,
  kGuestRefused,
  kGuestWatchTold,
  kGuestWatchEnded,  // Since its keys were closed.
  kLoggedIn,
  kLoginRefused,
  kGuestWrote,
  kGuestWriteDenied,
  kOldTokenRefused,
  // Versions and corruption checks.
  kServedWithOldMember,
  kUpgraded,  // The cluster version was raised after the old member had restarted.
  kStateCheckPassed,
  // How calls go.
  kAskedLeader,
  kManyCallsInFlight,  // A connection has carried at least 8 calls at once.
  kAskedFollower,
  kRefused,  // Certainly not done.
  kUnknownOutcome,
  kUnknownButDone,
  kConnectionLost,
  kConnectionFoundOld,  // By a process that did not know it.
};
inline constexpr size_t kServiceGoalCount = static_cast<size_t>(ServiceGoal::kConnectionFoundOld) + 1;
const char* ToString(ServiceGoal goal);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_GOALS_H_
