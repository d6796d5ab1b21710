// BrittleClient is an Http2Client whose streams may break between any two messages, as they do behind a proxy. A fault
// of the network seldom falls there, because a server sends its messages in bursts.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BRITTLE_CLIENT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BRITTLE_CLIENT_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/http/http2_client.h"
#include "sim/process/task_list.h"
#include "sim/world.h"

namespace lockstep::sim::member {

class BrittleClient final : public server::Http2Client {
 public:
  // The references outlive this object.
  BrittleClient(World& world, TaskList& tasks, runtime::Network& network, std::string address)
      : Http2Client(tasks, tasks, network, std::move(address)), world_(world) {}

  std::unique_ptr<server::OpenRpc> Open(const server::RpcRequest& request, server::RpcHandler& handler) override {
    if (request.is_last || world_.scenario.fault_ppm[Fault::kLoss] == 0) return Http2Client::Open(request, handler);
    auto stream = std::make_unique<BrittleStream>(world_, handler);
    stream->rpc = Http2Client::Open(request, *stream);
    return stream;
  }

 private:
  struct BrittleStream final : server::OpenRpc, server::RpcHandler {
    static constexpr uint32_t kBreakPpm = 125'000;

    BrittleStream(World& run, server::RpcHandler& receiver) : world(run), handler(receiver) {}

    void Send(std::string_view message) override { rpc->Send(message); }
    void SetPaused(bool paused) override { rpc->SetPaused(paused); }
    bool may_have_run() const override { return rpc->may_have_run(); }

    void OnMessage(std::string_view message) override {
      if (has_ended) return;
      if (!world.faults_on || !world.Strikes(Fault::kLoss, kBreakPpm)) return handler.OnMessage(message);
      world.Inject(Fault::kLoss, FaultPhase::kOnce, kNoNode);
      OnEnded({RpcCode::kUnavailable, "the stream has been reset"});
    }
    void OnEnded(const server::RpcStatus& status) override {
      if (!std::exchange(has_ended, true)) handler.OnEnded(status);
    }

    World& world;
    server::RpcHandler& handler;
    std::unique_ptr<server::OpenRpc> rpc;
    bool has_ended = false;
  };

  World& world_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BRITTLE_CLIENT_H_
