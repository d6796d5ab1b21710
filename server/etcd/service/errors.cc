#include "server/etcd/service/errors.h"

#include <string>

#include "kvsm/parse.h"

namespace lockstep::server {

using kvsm::Error;

RpcStatus StatusOf(Error error) {
  const kvsm::ErrorInfo& info = kvsm::InfoOf(error);
  return {info.code, std::string(info.text)};
}

RpcStatus Explained(Error error, std::string_view explanation) {
  RpcStatus status = StatusOf(error);
  status.text.append(": ").append(explanation);
  return status;
}

RpcStatus Overloaded(std::string_view explanation) {
  return {RpcCode::kUnavailable, Explained(Error::kTooManyRequests, explanation).text};
}

RpcStatus NestedTooDeeply() {
  return Explained(Error::kRequestTooLarge,
                   "transactions may be nested at most " + std::to_string(kvsm::kTxnDepthMax) + " deep");
}

std::string PrintedInGo(Error error) {
  const RpcStatus status = StatusOf(error);
  const char* const code = status.code == RpcCode::kPermissionDenied  ? "PermissionDenied"
                           : status.code == RpcCode::kUnauthenticated ? "Unauthenticated"
                                                                      : "InvalidArgument";
  return std::string("rpc error: code = ") + code + " desc = " + status.text;
}

RpcStatus EtcdStatusOf(RequestError error) {
  switch (error) {
    case RequestError::kTimeout:
      return StatusOf(Error::kTimeout);
    case RequestError::kLeaderFailed:
      return StatusOf(Error::kTimeoutDueToLeaderFail);
    case RequestError::kLeaderChanged:
      return StatusOf(Error::kLeaderChanged);
    case RequestError::kNoLeader:
      // etcd's clients recognise this status and retry.
      return {RpcCode::kDeadlineExceeded, "context deadline exceeded"};
    case RequestError::kTooManyRequests:
      return Overloaded("the leader cannot take more commands");
    case RequestError::kTooLarge:
      return StatusOf(Error::kRequestTooLarge);
    case RequestError::kStopped:
      break;
  }
  return StatusOf(Error::kStopped);
}

}  // namespace lockstep::server
