// Maps the errors of the state machine and of the node to the gRPC statuses that etcd's clients expect.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/errors.h"
#include "server/common/request_error.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

// Returns the status for an error of the state machine.
RpcStatus StatusOf(kvsm::Error error);
// Returns StatusOf(error), with `explanation` after its text.
RpcStatus Explained(kvsm::Error error, std::string_view explanation);
// Returns the error for a request that was not executed, and that may succeed later or at another member. Clients
// resume streams and repeat reads after its code, UNAVAILABLE. They would map etcd's exact text back to
// RESOURCE_EXHAUSTED.
RpcStatus Overloaded(std::string_view explanation);
// Returns the status for a transaction that exceeds kvsm::kTxnDepthMax.
RpcStatus NestedTooDeeply();
// Returns StatusOf(error) as text, in the format of Go's gRPC library. etcd sends this text as the reason for
// cancelling a watch, and its clients match on the exact string.
std::string PrintedInGo(kvsm::Error error);

// Returns the status with which etcd reports this failure.
RpcStatus EtcdStatusOf(RequestError error);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_
