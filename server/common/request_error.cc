#include "server/common/request_error.h"

namespace lockstep::server {

RequestError ErrorOf(const runtime::Answer& answer) {
  if (absl::IsUnknown(answer.status)) return RequestError::kLeaderFailed;
  switch (answer.reason) {
    case effect::Reason::kQuotaExceeded:
      return RequestError::kTooManyRequests;
    case effect::Reason::kLeadershipLost:
      return RequestError::kLeaderChanged;
    case effect::Reason::kStorageFailed:
    case effect::Reason::kHalted:
      return RequestError::kStopped;
    default:
      return RequestError::kTimeout;
  }
}

RequestError ErrorOf(const absl::Status& refused) {
  if (absl::IsInvalidArgument(refused)) return RequestError::kTooLarge;
  return absl::IsResourceExhausted(refused) ? RequestError::kTooManyRequests : RequestError::kStopped;
}

bool MayRetry(const runtime::Answer& answer) {
  if (absl::IsUnknown(answer.status)) return false;
  return answer.reason == effect::Reason::kNotLeader || answer.reason == effect::Reason::kTermNotCommitted ||
         answer.reason == effect::Reason::kTransferInProgress || answer.reason == effect::Reason::kQuotaExceeded ||
         answer.reason == effect::Reason::kLeadershipLost;
}

}  // namespace lockstep::server
