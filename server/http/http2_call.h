// Http2Call: one stream of an HTTP/2 connection: a gRPC call, or a request for a page.
//
// Between the session, which speaks HTTP/2, and the service: headers become metadata and a method, DATA becomes
// messages, messages become DATA and the status trailers. Services hold calls longer than connections last; `session_`
// is null from the stream's end.
//
// What the call holds is charged to its connection, except while it waits for the call's own client, which may be one
// of many behind a proxy. The stream's flow-control window stays closed while a large request waits for memory, and
// while the call is deferred because its connection has a backlog of responses.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP2_CALL_H_
#define LOCKSTEP_SERVER_HTTP_HTTP2_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/limits/memory_budget.h"
#include "server/http/call_meter.h"
#include "server/http/grpc_format.h"
#include "server/http/http_options.h"
#include "server/http/send_queue.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class Http2Session;

class Http2Call final : public RpcCall, public HttpReply, public std::enable_shared_from_this<Http2Call> {
 public:
  Http2Call(Http2Session& session, int32_t id);
  ~Http2Call() override;

  // ---- For the service.
  const RpcMetadata& metadata() const override { return metadata_; }
  bool ended() const override { return ended_; }
  void Send(std::string message) override;
  void SendPieces(std::vector<std::string> pieces) override;
  void Finish(RpcStatus status) override;
  // Adds kCongestedBytes while an open gRPC call has no room for more messages.
  size_t unsent_bytes() const override;
  bool HasRoomFor(size_t bytes) const override;
  void OnWait() override;
  void OnWaitEnded(bool has_started) override;
  void OnLasting() override;
  void OnExecute() override { meter_.OnExecute(); }
  void OnRefused(const RpcStatus& status) override { meter_.OnRefused(status); }

  // ---- For whoever serves the page.
  void Respond(HttpResponse response) override;
  std::shared_ptr<runtime::MemoryHolder> holder() const override;
  std::shared_ptr<runtime::MemoryHolder> output_holder() override;

  // ---- For the session, in the order of a stream's life.
  void OnHeader(std::string_view name, std::string_view value);
  // All headers are there: begins the call.
  void OnHeaders();
  void OnData(std::string_view bytes);
  void OnPadding(size_t bytes);
  void OnHalfClosed();
  // What is to be sent next; nothing at present: no value. Sets `last` with the last of it.
  std::optional<size_t> Read(char* out, size_t size, bool* last);
  void OnProgress();
  void OnWindowUpdate() { ChargeOutput(); }
  // Continues a deferred call.
  void OnRoom();
  // Ends the call if its time is over.
  void OnTime(int64_t now_micros);
  // Refuses the request if memory is reserved for it, and it has not arrived.
  void RefuseUpload();
  // The stream is no more.
  void OnClosed();
  // Lets the service's side go: not within one of its calls.
  void Release();

  int32_t id() const { return id_; }
  bool is_page() const { return kind_ == Kind::kPage; }
  bool has_unsent() const { return !out_.empty(); }
  void DiscardOutput();
  bool awaits_memory() const { return input_.is_waiting(); }
  bool half_closed() const { return half_closed_; }
  int64_t deadline_micros() const { return deadline_micros_; }
  bool has_deadline() const { return deadline_micros_ != 0; }
  const RpcStatus& status() const { return status_; }
  // Which web pages may read this page; empty: none.
  const std::string& allowed_origin() const { return allowed_origin_; }

 private:
  enum class Kind : uint8_t { kNone, kUnary, kStream, kPage };

  // Something new is to be sent.
  void Wake();
  void BeginCall();
  void BeginPage();
  void AskForPage();
  // Delivers `bytes` and whatever was deferred, as far as the connection has room for the responses.
  void Deliver(std::string_view bytes);
  void DeliverMessages(std::string_view bytes);
  bool DeliverMessage(std::string_view message);
  // Returns true if a request may be delivered now. Otherwise the call is deferred until OnRoom.
  bool MayDeliver();
  void BeginMessage(size_t bytes);
  // Returns true if the call may keep its headers, and `bytes` more of its request.
  bool Admits(size_t bytes);
  void RefuseRequest();
  // Answers a request for a page with an error of the transport.
  void RefusePage(HttpResponse response);
  void LeaveSeat(bool is_answered);
  // Records that no request is arriving any longer. What it has reserved stays so until it is freed.
  void OnRequestArrived();
  size_t HeldBytes() const;
  void UpdateCharge();
  // `taken_bytes` have left the queue, but still count towards the stream's window.
  void ChargeOutput(size_t taken_bytes = 0);
  // Resets the stream, whose client does not read.
  void Evict();
  // Lets the client send more, if the budget has room for the request that is arriving.
  void UpdateWindow();
  void End(RpcStatus status);

  Http2Session* session_;
  HttpService& service_;
  const int32_t id_;
  Kind kind_ = Kind::kNone;
  bool ended_ = false;  // To the service.
  bool headers_sent_ = false;
  bool waiting_ = false;  // Read had nothing.
  bool half_closed_ = false;
  bool half_close_delivered_ = false;
  bool page_is_ready_ = false;  // The request for a page is complete and has not been delivered.
  bool has_malformed_timeout_ = false;
  bool deferred_ = false;
  bool abandoned_ = false;  // The call has ended without its service, which may still hold the request.
  bool is_seated_ = false;  // The call counts among the open ones of its connection's seat.
  bool awaits_admission_ = false;
  bool is_lasting_ = false;
  mutable bool producer_paused_ = false;  // The service has seen kCongestedBytes.
  std::string method_;
  std::string path_;
  std::string content_type_;
  std::string origin_;
  std::string allowed_origin_;
  RpcMetadata metadata_;
  int64_t deadline_micros_ = 0;
  CallMeter meter_;
  const RpcUnary* unary_ = nullptr;  // Set until the request is delivered.
  const RpcBegin* begin_ = nullptr;  // Set until the stream has begun.
  std::unique_ptr<RpcStream> stream_;
  GrpcMessageReader reader_;
  std::string body_;              // Of the request for a page.
  size_t body_bytes_ = SIZE_MAX;  // This is the announced size of the body.
  size_t request_bytes_ = 0;      // The unary request that the service is working on.
  size_t reserved_bytes_ = 0;     // The large request that is arriving has this size.
  int64_t window_bytes_;          // The client may send this much more.
  SendQueue out_;
  std::shared_ptr<runtime::MemoryHolder> output_holder_;  // The pointer is null until it is needed.
  runtime::MemoryCharge input_;
  mutable runtime::MemoryCharge output_;
  RpcStatus status_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP2_CALL_H_
