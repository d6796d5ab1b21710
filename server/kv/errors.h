// Classifies the errors that Lockstep and etcd return to clients.
#ifndef LOCKSTEP_SERVER_KV_ERRORS_H_
#define LOCKSTEP_SERVER_KV_ERRORS_H_

#include <string_view>

#include "absl/status/status.h"
#include "kvsm/errors.h"
#include "server/rpc/rpc.h"

namespace lockstep::kv::internal {

// Returns true if `text` is the message of `error`, possibly followed by an explanation.
bool IsError(std::string_view text, kvsm::Error error);

// Returns true if a server returns this status only for requests that have had no effect.
bool IsRefusal(const server::RpcStatus& status);
// Returns true if the same request may succeed later, or on another member.
bool IsTransient(const server::RpcStatus& status);
// Returns true if the same request may succeed after the client has logged in again for a new auth token.
bool NeedsLogin(const server::RpcStatus& status);

// Converts the `cancel_reason` of a watch to a gRPC status.
server::RpcStatus ParseCancelReason(std::string_view reason);
absl::Status ToStatus(const server::RpcStatus& status);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_ERRORS_H_
