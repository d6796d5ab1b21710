// GatewayCall is one call through the JSON gateway. It acts as the RpcCall for the gRPC service, and as the handler of
// the HttpReply to the client.
//
// Its requests come from the HTTP body, or from the messages of a WebSocket. Everything that it buffers is charged to
// the connection's MemoryHolder. While that is congested, the call delivers no requests to its service, and
// the service sends no responses.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_GATEWAY_CALL_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_GATEWAY_CALL_H_

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/limits/memory_budget.h"
#include "server/etcd/gateway/json_gateway.h"
#include "server/etcd/gateway/json_messages.h"
#include "server/etcd/gateway/json_writer.h"
#include "server/http/call_meter.h"
#include "server/http/send_queue.h"

namespace lockstep::server {

class GatewayCall final : public RpcCall, public std::enable_shared_from_this<GatewayCall> {
 public:
  // `scheduler`, `methods`, `aside` and `method` must outlive the call.
  GatewayCall(runtime::Scheduler& scheduler, const RpcMethods& methods, const JsonGateway::Aside& aside,
              const google::protobuf::MethodDescriptor& method, std::shared_ptr<HttpReply> reply);

  // Starts the call. The HttpReply keeps this object alive until the whole response is sent or the client disconnects.
  // The call is counted in `counted`, unless that is null.
  void Begin(const HttpRequest& request, HttpService* counted);

  const RpcMetadata& metadata() const override { return metadata_; }
  bool ended() const override { return status_.has_value(); }
  void Send(std::string message) override;
  void SendPieces(std::vector<std::string> pieces) override;
  void Finish(RpcStatus status) override;
  // Returns the size of the responses whose JSON has not been sent yet. If the gateway's memory budget has no room
  // for another response, the result is inflated by kCongestedBytes, so that the service pauses.
  size_t unsent_bytes() const override;
  bool HasRoomFor(size_t bytes) const override;
  void OnWait() override { meter_.OnWait(); }
  void OnWaitEnded(bool has_started) override { meter_.OnWaitEnded(has_started); }
  void OnLasting() override { meter_.OnLasting(); }
  void OnExecute() override { meter_.OnExecute(); }
  void OnRefused(const RpcStatus& status) override { meter_.OnRefused(status); }

 private:
  void ParseRequests(std::string text);
  void OnParsed(absl::StatusOr<RequestBuffer> parsed);

  // Schedules Advance as a separate task, because it must not run while the gRPC service is calling this object.
  void AdvanceSoon();
  void Advance();
  void DeliverRequests();
  void Deliver(std::string_view request);
  void WriteResponses();
  void WriteText();
  void WriteStatus();
  void Write(int http_status, std::string body, bool more, bool is_partial = false);
  // Ends the call with `status` when the gateway, rather than the service, has to stop it.
  void Abort(RpcStatus status);
  // Frees the buffers when nothing more will be written.
  void Close();

  bool has_response() const { return writer_.has_value() || !response_sizes_.empty(); }
  void UpdateCharge();

  runtime::Scheduler& scheduler_;
  const RpcMethods& methods_;
  const JsonGateway::Aside& aside_;
  const google::protobuf::MethodDescriptor& method_;
  const std::shared_ptr<HttpReply> reply_;
  runtime::MemoryCharge input_;
  mutable runtime::MemoryCharge output_;
  RpcMetadata metadata_;
  CallMeter meter_;
  runtime::Timer deadline_{scheduler_};
  bool is_websocket_ = false;

  RequestBuffer requests_;
  // Holds the byte size of the JSON that is being parsed, or of the unary request that the service is working on.
  size_t request_bytes_ = 0;
  bool is_parsing_ = false;
  bool expects_input_ = false;  // If true, more requests may come from the WebSocket.
  bool is_half_closed_ = false;

  std::unique_ptr<RpcStream> stream_;
  std::optional<RpcStatus> status_;
  bool is_aborted_ = false;
  mutable bool owes_progress_ = false;

  SendQueue responses_;               // Holds the serialized responses, as far as they have not been converted.
  std::list<size_t> response_sizes_;  // Lists those that `writer_` has not begun.
  std::optional<JsonWriter> writer_;

  bool is_scheduled_ = false;
  bool has_written_ = false;
  bool is_closed_ = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_GATEWAY_CALL_H_
