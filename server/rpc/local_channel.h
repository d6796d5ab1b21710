// LocalChannel is an RpcChannel to a server on the same thread.
#ifndef LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_
#define LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "runtime/clock.h"
#include "server/rpc/rpc_channel.h"

namespace lockstep::server {

class LocalChannel final : public RpcChannel {
 public:
  // This is told how each call has ended, and how long it took. A call that waits for a lock takes no time,
  // and neither does a stream, which counts only if it fails.
  using Closed = std::function<void(const RpcStatus& status, int64_t micros)>;

  // `methods` returns null until the server has started; until then, calls end with kUnavailable. The server must
  // outlive all calls. A method may finish its call synchronously only if the request has had no effect, because the
  // channel reports such a call as not executed.
  LocalChannel(const runtime::Clock& clock, runtime::Scheduler& scheduler, std::function<const RpcMethods*()> methods,
               Closed closed)
      : clock_(clock), methods_(std::move(methods)), closed_(std::move(closed)), timer_(scheduler) {}

  std::unique_ptr<OpenRpc> Open(const RpcRequest& request, RpcHandler& handler) override;

 private:
  class Call;
  class UnaryCall;
  class StreamingCall;

  void Deliver();

  const runtime::Clock& clock_;
  const std::function<const RpcMethods*()> methods_;
  const Closed closed_;
  std::list<Call*> ready_;  // Lists the calls that have a message or a final status to deliver to their handler.
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_
