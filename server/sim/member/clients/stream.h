// Stream is a streaming call which lasts until the member or its owner ends it.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STREAM_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STREAM_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/api/watch.pb.h"
#include "server/http/http2_client.h"
#include "server/sim/member/clients/api.h"

namespace lockstep::sim::member {

inline constexpr const char* kWatchMethod = "/etcdserverpb.Watch/Watch";
inline constexpr const char* kKeepAliveMethod = "/etcdserverpb.Lease/LeaseKeepAlive";

class Stream final : private server::RpcHandler {
 public:
  // Opens a connection of its own. `computer` outlives this object. `request` need not have its message.
  Stream(ClientComputer& computer, const Host& host, const server::RpcRequest& request,
         const google::protobuf::Message& first)
      : own_client_(std::in_place, computer.tasks(), computer.tasks(), computer.network(),
                    ClientAddress(host.number(), *host.cluster())),
        call_(Open(*own_client_, request, first)) {}
  // Shares the connection of `client`, which outlives this object.
  Stream(server::Http2Client& client, const server::RpcRequest& request, const google::protobuf::Message& first)
      : call_(Open(client, request, first)) {}

  // Reads no more than the stream's window.
  void Pause() { call_->SetPaused(true); }
  void Send(const google::protobuf::Message& message) { call_->Send(message.SerializeAsString()); }
  // Returns the messages that have arrived since the last call.
  template <typename Response>
  std::vector<Response> Take() {
    std::vector<Response> responses;
    for (const std::string& message : std::exchange(messages_, {})) responses.emplace_back().ParseFromString(message);
    return responses;
  }
  // Returns nothing while the call lasts.
  const std::optional<server::RpcStatus>& status() const { return status_; }

 private:
  std::unique_ptr<server::OpenRpc> Open(server::Http2Client& client, server::RpcRequest request,
                                        const google::protobuf::Message& first) {
    const std::string message = first.SerializeAsString();
    request.message = message;
    request.is_last = request.method != kWatchMethod && request.method != kKeepAliveMethod;
    return client.Open(request, *this);
  }
  void OnMessage(std::string_view message) override { messages_.emplace_back(message); }
  void OnEnded(const server::RpcStatus& status) override { status_ = status; }

  std::optional<server::Http2Client> own_client_;
  std::unique_ptr<server::OpenRpc> call_;
  std::vector<std::string> messages_;
  std::optional<server::RpcStatus> status_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STREAM_H_
