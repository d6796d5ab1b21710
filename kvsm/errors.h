// Errors: what etcd's clients match on, a code and a text for each.
//
// The codes are those of etcd 3.5, the version the daemon says it is. Replies of the machine carry an error's number,
// and replies are kept in snapshots: a new error goes to the end.
#ifndef LOCKSTEP_KVSM_ERRORS_H_
#define LOCKSTEP_KVSM_ERRORS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/rpc_code.h"

namespace lockstep::kvsm {

// gRPC's codes, with their numbers on the wire.
using Code = RpcCode;

enum class Error : uint8_t {
  kNone,
  kEmptyKey,
  kKeyNotFound,
  kValueProvided,
  kLeaseProvided,
  kTooManyOps,
  kDuplicateKey,
  kInvalidClientApiVersion,
  kInvalidSortOption,
  kCompacted,
  kFutureRev,
  kNoSpace,
  kLeaseNotFound,
  kLeaseExist,
  kLeaseTtlTooLarge,
  kWatchCanceled,
  kMemberExist,
  kPeerUrlExists,
  kMemberNotEnoughStarted,
  kMemberBadUrls,
  kMemberNotFound,
  kMemberNotLearner,
  kLearnerNotReady,
  kTooManyLearners,
  kClusterIdMismatch,
  kRequestTooLarge,
  kTooManyRequests,
  kRootUserNotExist,
  kRootRoleNotExist,
  kUserAlreadyExist,
  kUserEmpty,
  kUserNotFound,
  kRoleAlreadyExist,
  kRoleNotFound,
  kRoleEmpty,
  kAuthFailed,
  kPermissionNotGiven,
  kPermissionDenied,
  kRoleNotGranted,
  kPermissionNotGranted,
  kAuthNotEnabled,
  kInvalidAuthToken,
  kInvalidAuthMgmt,
  kAuthOldRevision,
  kNoLeader,
  kNotLeader,
  kLeaderChanged,
  kNotCapable,
  kStopped,
  kTimeout,
  kTimeoutDueToLeaderFail,
  kTimeoutDueToConnectionLost,
  kTimeoutWaitAppliedIndex,
  kUnhealthy,
  kCorrupt,
  kNotSupportedForLearner,
  kBadLeaderTransferee,
  kWrongDowngradeVersionFormat,
  kInvalidDowngradeTargetVersion,
  kClusterVersionUnavailable,
  kDowngradeInProcess,
  kNoInflightDowngrade,
  kCanceled,
  kDeadlineExceeded,
  // etcd does not have the following errors.
  kResponseTooLarge,  // A read was abandoned.
  kResponseOmitted,   // A write was applied in full, but its response was not built.
  kDiskFull,          // A write was refused, because the leader cannot store it.
};
inline constexpr Error kLastError = Error::kDiskFull;

struct ErrorInfo {
  Error error = Error::kNone;
  Code code = Code::kOk;
  std::string_view text;
};

// The code and the text of an error; of kNone, kOk and nothing.
const ErrorInfo& InfoOf(Error error);
// The error of that text, if there is one.
std::optional<Error> ErrorOfText(std::string_view text);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ERRORS_H_
