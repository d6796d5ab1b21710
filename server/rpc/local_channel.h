// LocalChannel is an RpcChannel to a server on the same thread.
#ifndef LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_
#define LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_

#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "runtime/clock.h"
#include "server/rpc/rpc_channel.h"

namespace lockstep::runtime {

class LocalChannel final : public RpcChannel {
 public:
  // `methods` returns null until the server has started; until then, calls end with kUnavailable. The server must
  // outlive all calls. A method may finish its call synchronously only if the request has had no effect, because the
  // channel reports such a call as not executed.
  LocalChannel(Scheduler& scheduler, std::function<const RpcMethods*()> methods)
      : methods_(std::move(methods)), timer_(scheduler) {}

  std::unique_ptr<OpenRpc> Open(const RpcRequest& request, RpcHandler& handler) override;

 private:
  class Call;
  class UnaryCall;
  class StreamingCall;

  void Deliver();

  const std::function<const RpcMethods*()> methods_;
  std::list<Call*> ready_;  // Lists the calls that have a message or a final status to deliver to their handler.
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_RPC_LOCAL_CHANNEL_H_
