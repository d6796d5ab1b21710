#include "server/kv/errors.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>

namespace lockstep::kv::internal {
namespace {

using kvsm::Error;
using server::RpcStatus;

bool IsAnyError(const RpcStatus& status, std::initializer_list<Error> errors) {
  return std::ranges::any_of(errors, [&status](Error error) { return IsError(status.text, error); });
}

}  // namespace

bool IsError(std::string_view text, Error error) { return text.starts_with(kvsm::InfoOf(error).text); }

// Any error that is not listed here leaves the outcome of a write unknown. That includes kNoSpace, because etcd also
// returns it for a write that it has applied.
bool IsRefusal(const RpcStatus& status) {
  if (IsAnyError(status, {Error::kNoLeader, Error::kTooManyRequests, Error::kNotSupportedForLearner, Error::kUnhealthy,
                          Error::kDiskFull})) {
    return true;
  }
  if (IsAnyError(status, {Error::kResponseTooLarge, Error::kResponseOmitted})) return false;
  switch (status.code) {
    case RpcCode::kInvalidArgument:
    case RpcCode::kNotFound:
    case RpcCode::kPermissionDenied:
    case RpcCode::kFailedPrecondition:
    case RpcCode::kOutOfRange:
    case RpcCode::kUnauthenticated:
      return kvsm::ErrorOfText(status.text).has_value();
    default:
      return status.text.starts_with("grpc: received message larger than max");
  }
}

bool IsTransient(const RpcStatus& status) {
  // etcd reports Go's context errors, such as an expired deadline, with the gRPC code kUnknown.
  return status.code == RpcCode::kUnavailable || status.code == RpcCode::kDeadlineExceeded ||
         status.code == RpcCode::kCancelled || status.text.starts_with("context ") ||
         IsAnyError(status, {Error::kTooManyRequests, Error::kNotSupportedForLearner, Error::kNoLeader});
}

bool NeedsLogin(const RpcStatus& status) {
  return IsAnyError(status, {Error::kUserEmpty, Error::kInvalidAuthToken, Error::kAuthOldRevision});
}

RpcStatus ParseCancelReason(std::string_view reason) {
  // Servers format some reasons as Go does: "rpc error: code = PermissionDenied desc = etcdserver: permission denied".
  constexpr std::string_view kDescription = " desc = ";
  if (const size_t at = reason.find(kDescription); at != std::string_view::npos) {
    reason.remove_prefix(at + kDescription.size());
  }
  const std::optional<Error> error = kvsm::ErrorOfText(reason);
  return {error.has_value() ? kvsm::InfoOf(*error).code : RpcCode::kFailedPrecondition,
          std::string(reason.empty() ? "the server has cancelled the watch" : reason)};
}

absl::Status ToStatus(const RpcStatus& status) {
  // On the wire, these errors have the codes that etcd's clients handle best.
  const bool is_limit =
      IsAnyError(status, {Error::kTooManyRequests, Error::kResponseTooLarge, Error::kResponseOmitted});
  return {is_limit ? absl::StatusCode::kResourceExhausted : static_cast<absl::StatusCode>(status.code), status.text};
}

}  // namespace lockstep::kv::internal
