// RpcChannel is the client's side of unary and streaming calls to one server, independent of the transport.
//
// Everything runs on the scheduler's thread. A handler is called in a task of its own, never within a call that the
// client makes. It may destroy its call and open others, but must not destroy the channel.
#ifndef LOCKSTEP_SERVER_RPC_RPC_CHANNEL_H_
#define LOCKSTEP_SERVER_RPC_RPC_CHANNEL_H_

#include <cstdint>
#include <memory>
#include <string_view>

#include "server/rpc/rpc.h"

namespace lockstep::server {

// The strings that the string_view fields point to need to stay valid only until RpcChannel::Open returns.
struct RpcRequest {
  std::string_view method;
  std::string_view message;    // Holds the first message of the call.
  bool is_last = true;         // If false, the client may send more messages.
  std::string_view token;      // Holds the auth token, if there is one (see RpcMetadata).
  bool has_leader = false;     // If true, the call fails while the server knows no leader (see RpcMetadata).
  int64_t timeout_micros = 0;  // If nonzero, this timeout is sent to the server. The channel does not enforce it.
};

class RpcHandler {
 public:
  virtual ~RpcHandler() = default;
  virtual void OnMessage(std::string_view message) = 0;
  // Called when the call has ended. No notification follows it.
  virtual void OnEnded(const RpcStatus& status) = 0;
};

// Destroying this object cancels the call, and its handler is not called again.
class OpenRpc {
 public:
  virtual ~OpenRpc() = default;
  // Requires: RpcRequest::is_last was false.
  virtual void Send(std::string_view message) = 0;
  // While the call is paused, the handler receives at most one flow-control window of further messages.
  virtual void SetPaused(bool paused) = 0;
  // Returns false if the server has certainly not executed the request, and destroying this object now guarantees that
  // it never will.
  virtual bool may_have_run() const = 0;
};

class RpcChannel {
 public:
  virtual ~RpcChannel() = default;
  // The channel and `handler` must outlive the result.
  virtual std::unique_ptr<OpenRpc> Open(const RpcRequest& request, RpcHandler& handler) = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_RPC_RPC_CHANNEL_H_
