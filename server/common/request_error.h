// RequestError lists the ways in which a request can fail before the state machine answers it. The list is independent
// of the client protocol.
#ifndef LOCKSTEP_SERVER_COMMON_REQUEST_ERROR_H_
#define LOCKSTEP_SERVER_COMMON_REQUEST_ERROR_H_

#include <cstdint>

#include "absl/status/status.h"
#include "runtime/driver/requests.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

enum class RequestError : uint8_t {
  kTimeout,          // The request timed out, and may or may not have taken effect.
  kLeaderFailed,     // The request's leader has been replaced, and this node cannot find out the outcome.
  kLeaderChanged,    // The leader stepped down before the request had any effect.
  kNoLeader,         // No leader accepted the request before its deadline, so it had no effect.
  kTooManyRequests,  // The node refused the request because its queue is full.
  kTooLarge,         // The node refused the request because of its size.
  kStopped,          // The node has stopped, or cannot write to its disk.
};

// Converts an error to the status that the clients of one protocol expect.
using RequestErrorStatus = RpcStatus (*)(RequestError);

// Returns the RequestError for a proposal or a read that the node has completed with an error status.
RequestError ErrorOf(const runtime::Answer& answer);
// Classifies the status with which the node refused to accept a request.
RequestError ErrorOf(const absl::Status& refused);

// Returns true if the request certainly had no effect, and may succeed later or on another node.
bool MayRetry(const runtime::Answer& answer);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_REQUEST_ERROR_H_
