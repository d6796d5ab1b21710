#include "kvsm/errors.h"

#include <algorithm>
#include <iterator>

namespace lockstep::kvsm {
namespace {

constexpr ErrorInfo kInfos[] = {
    {Error::kNone, Code::kOk, ""},
    {Error::kEmptyKey, Code::kInvalidArgument, "etcdserver: key is not provided"},
    {Error::kKeyNotFound, Code::kInvalidArgument, "etcdserver: key not found"},
    {Error::kValueProvided, Code::kInvalidArgument, "etcdserver: value is provided"},
    {Error::kLeaseProvided, Code::kInvalidArgument, "etcdserver: lease is provided"},
    {Error::kTooManyOps, Code::kInvalidArgument, "etcdserver: too many operations in txn request"},
    {Error::kDuplicateKey, Code::kInvalidArgument, "etcdserver: duplicate key given in txn request"},
    {Error::kInvalidClientApiVersion, Code::kInvalidArgument, "etcdserver: invalid client api version"},
    {Error::kInvalidSortOption, Code::kInvalidArgument, "etcdserver: invalid sort option"},
    {Error::kCompacted, Code::kOutOfRange, "etcdserver: mvcc: required revision has been compacted"},
    {Error::kFutureRev, Code::kOutOfRange, "etcdserver: mvcc: required revision is a future revision"},
    {Error::kNoSpace, Code::kResourceExhausted, "etcdserver: mvcc: database space exceeded"},
    {Error::kLeaseNotFound, Code::kNotFound, "etcdserver: requested lease not found"},
    {Error::kLeaseExist, Code::kFailedPrecondition, "etcdserver: lease already exists"},
    {Error::kLeaseTtlTooLarge, Code::kOutOfRange, "etcdserver: too large lease TTL"},
    {Error::kWatchCanceled, Code::kCanceled, "etcdserver: watch canceled"},
    {Error::kMemberExist, Code::kFailedPrecondition, "etcdserver: member ID already exist"},
    {Error::kPeerUrlExists, Code::kFailedPrecondition, "etcdserver: Peer URLs already exists"},
    {Error::kMemberNotEnoughStarted, Code::kFailedPrecondition,
     "etcdserver: re-configuration failed due to not enough started members"},
    {Error::kMemberBadUrls, Code::kInvalidArgument, "etcdserver: given member URLs are invalid"},
    {Error::kMemberNotFound, Code::kNotFound, "etcdserver: member not found"},
    {Error::kMemberNotLearner, Code::kFailedPrecondition, "etcdserver: can only promote a learner member"},
    {Error::kLearnerNotReady, Code::kFailedPrecondition,
     "etcdserver: can only promote a learner member which is in sync with leader"},
    {Error::kTooManyLearners, Code::kFailedPrecondition, "etcdserver: too many learner members in cluster"},
    {Error::kClusterIdMismatch, Code::kFailedPrecondition, "etcdserver: cluster ID mismatch"},
    {Error::kRequestTooLarge, Code::kInvalidArgument, "etcdserver: request is too large"},
    {Error::kTooManyRequests, Code::kResourceExhausted, "etcdserver: too many requests"},
    {Error::kRootUserNotExist, Code::kFailedPrecondition, "etcdserver: root user does not exist"},
    {Error::kRootRoleNotExist, Code::kFailedPrecondition, "etcdserver: root user does not have root role"},
    {Error::kUserAlreadyExist, Code::kFailedPrecondition, "etcdserver: user name already exists"},
    {Error::kUserEmpty, Code::kInvalidArgument, "etcdserver: user name is empty"},
    {Error::kUserNotFound, Code::kFailedPrecondition, "etcdserver: user name not found"},
    {Error::kRoleAlreadyExist, Code::kFailedPrecondition, "etcdserver: role name already exists"},
    {Error::kRoleNotFound, Code::kFailedPrecondition, "etcdserver: role name not found"},
    {Error::kRoleEmpty, Code::kInvalidArgument, "etcdserver: role name is empty"},
    {Error::kAuthFailed, Code::kInvalidArgument, "etcdserver: authentication failed, invalid user ID or password"},
    {Error::kPermissionNotGiven, Code::kInvalidArgument, "etcdserver: permission not given"},
    {Error::kPermissionDenied, Code::kPermissionDenied, "etcdserver: permission denied"},
    {Error::kRoleNotGranted, Code::kFailedPrecondition, "etcdserver: role is not granted to the user"},
    {Error::kPermissionNotGranted, Code::kFailedPrecondition, "etcdserver: permission is not granted to the role"},
    {Error::kAuthNotEnabled, Code::kFailedPrecondition, "etcdserver: authentication is not enabled"},
    {Error::kInvalidAuthToken, Code::kUnauthenticated, "etcdserver: invalid auth token"},
    {Error::kInvalidAuthMgmt, Code::kInvalidArgument, "etcdserver: invalid auth management"},
    {Error::kAuthOldRevision, Code::kInvalidArgument, "etcdserver: revision of auth store is old"},
    {Error::kNoLeader, Code::kUnavailable, "etcdserver: no leader"},
    {Error::kNotLeader, Code::kFailedPrecondition, "etcdserver: not leader"},
    {Error::kLeaderChanged, Code::kUnavailable, "etcdserver: leader changed"},
    {Error::kNotCapable, Code::kUnavailable, "etcdserver: not capable"},
    {Error::kStopped, Code::kUnavailable, "etcdserver: server stopped"},
    {Error::kTimeout, Code::kUnavailable, "etcdserver: request timed out"},
    {Error::kTimeoutDueToLeaderFail, Code::kUnavailable,
     "etcdserver: request timed out, possibly due to previous leader failure"},
    {Error::kTimeoutDueToConnectionLost, Code::kUnavailable,
     "etcdserver: request timed out, possibly due to connection lost"},
    {Error::kTimeoutWaitAppliedIndex, Code::kUnavailable,
     "etcdserver: request timed out, waiting for the applied index took too long"},
    {Error::kUnhealthy, Code::kUnavailable, "etcdserver: unhealthy cluster"},
    {Error::kCorrupt, Code::kDataLoss, "etcdserver: corrupt cluster"},
    {Error::kNotSupportedForLearner, Code::kUnavailable, "etcdserver: rpc not supported for learner"},
    {Error::kBadLeaderTransferee, Code::kFailedPrecondition, "etcdserver: bad leader transferee"},
    {Error::kWrongDowngradeVersionFormat, Code::kInvalidArgument, "etcdserver: wrong downgrade target version format"},
    {Error::kInvalidDowngradeTargetVersion, Code::kInvalidArgument, "etcdserver: invalid downgrade target version"},
    {Error::kClusterVersionUnavailable, Code::kUnavailable, "etcdserver: cluster version not found during downgrade"},
    {Error::kDowngradeInProcess, Code::kFailedPrecondition, "etcdserver: cluster has a downgrade job in progress"},
    {Error::kNoInflightDowngrade, Code::kFailedPrecondition, "etcdserver: no inflight downgrade job"},
    {Error::kCanceled, Code::kCanceled, "etcdserver: request canceled"},
    {Error::kDeadlineExceeded, Code::kDeadlineExceeded, "etcdserver: context deadline exceeded"},
    // Some clients repeat a write after RESOURCE_EXHAUSTED, and none after OUT_OF_RANGE.
    {Error::kResponseTooLarge, Code::kOutOfRange, "etcdserver: response is too large"},
    {Error::kResponseOmitted, Code::kOutOfRange, "etcdserver: request was applied, but its response is too large"},
    {Error::kDiskFull, Code::kResourceExhausted, "etcdserver: no space left on device: the disk of the leader is full"},
};

}  // namespace

const ErrorInfo& InfoOf(Error error) { return kInfos[static_cast<size_t>(error)]; }

std::optional<Error> ErrorOfText(std::string_view text) {
  const auto* const found = std::find_if(std::begin(kInfos) + 1, std::end(kInfos),
                                         [text](const ErrorInfo& info) { return info.text == text; });
  if (found == std::end(kInfos)) return std::nullopt;
  return found->error;
}

}  // namespace lockstep::kvsm
