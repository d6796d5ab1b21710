#include "server/etcd/gateway/gateway_call.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/http/grpc_format.h"
#include "server/rpc/congestion.h"

namespace lockstep::server {
namespace {

// A call writes about this many bytes at a time, and only while fewer than this many are waiting in the HttpReply.
constexpr size_t kPieceBytes = 256 << 10;
// Requests above this size are converted from JSON on another thread.
constexpr size_t kShortBytes = 64 << 10;
constexpr int kRequestsPerIteration = 256;
// This is an estimate of the memory that the gRPC service uses for each unfinished call.
constexpr size_t kServiceBytes = 512;
// A queued response takes this much memory in addition to its own bytes.
constexpr size_t kResponseOverheadBytes = 32;

std::string GrpcNameOf(const google::protobuf::MethodDescriptor& method) {
  return absl::StrCat("/", method.service()->full_name(), "/", method.name());
}

size_t SizeOf(const std::vector<std::string>& pieces) {
  size_t bytes = 0;
  for (const std::string& piece : pieces) bytes += piece.size();
  return bytes;
}

}  // namespace

GatewayCall::GatewayCall(runtime::Scheduler& scheduler, const RpcMethods& methods, const JsonGateway::Aside& aside,
                         const google::protobuf::MethodDescriptor& method, std::shared_ptr<HttpReply> reply)
    : scheduler_(scheduler),
      methods_(methods),
      aside_(aside),
      method_(method),
      reply_(std::move(reply)),
      input_(reply_->holder(), runtime::Account::kRequests),
      output_(reply_->output_holder(), runtime::Account::kResponses, [this] { AdvanceSoon(); }) {
  if (const auto holder = reply_->holder()) metadata_.connection = holder->number();
}

void GatewayCall::Begin(const HttpRequest& request, HttpService* counted) {
  if (counted != nullptr) meter_.Begin(*counted, GrpcNameOf(method_), metadata_);
  if (method_.server_streaming() || request.is_websocket) meter_.OnLasting();
  // As in etcd, the JSON gateway does not take the user from a client certificate. A browser would present the
  // certificate on behalf of any web page.
  metadata_.token = request.token;
  metadata_.has_leader = request.has_leader;
  // As in etcd, a timeout of zero is no limit, and a WebSocket has none.
  if (request.timeout_micros.value_or(0) != 0 && !request.is_websocket) {
    metadata_.timeout_micros = request.timeout_micros;
    deadline_.Set(*request.timeout_micros, [this] {
      const std::shared_ptr<GatewayCall> self = shared_from_this();
      Abort({RpcCode::kDeadlineExceeded, "context deadline exceeded"});
      Advance();
    });
  }
  is_websocket_ = expects_input_ = request.is_websocket;
  reply_->Listen([self = shared_from_this()] { self->Advance(); },
                 [self = shared_from_this()] {
                   self->Abort({RpcCode::kCancelled, "context canceled"});
                   self->Close();
                 });
  if (is_websocket_) return reply_->AcceptWebSocket();
  request.has_malformed_timeout ? OnParsed(absl::InvalidArgumentError(kMalformedTimeout)) : ParseRequests(request.body);
  Advance();
}

void GatewayCall::UpdateCharge() {
  const bool is_body_charged = (!is_websocket_ || !method_.client_streaming()) && !has_written_ && !is_closed_;
  input_.Set(sizeof(GatewayCall) + kServiceBytes + metadata_.token.size() +
             (is_body_charged ? 0 : requests_.capacity() + request_bytes_));
  output_.Set(responses_.capacity() + response_sizes_.size() * kResponseOverheadBytes);
}

void GatewayCall::AdvanceSoon() {
  if (is_closed_ || std::exchange(is_scheduled_, true)) return;
  scheduler_.RunAfter(0, [self = shared_from_this()] {
    self->is_scheduled_ = false;
    self->Advance();
  });
}

void GatewayCall::Advance() {
  if (is_closed_) return;
  const std::shared_ptr<GatewayCall> self = shared_from_this();
  DeliverRequests();
  if (ended()) stream_.reset();
  WriteResponses();
  if (ended() || stream_ == nullptr || responses_.size() + reply_->unsent_bytes() > 0) return;
  if (std::exchange(owes_progress_, false)) stream_->OnProgress();
}

// ---- Requests.

void GatewayCall::ParseRequests(std::string text) {
  if (text.size() <= kShortBytes || aside_ == nullptr) return OnParsed(RequestsFromJson(method_, text));
  is_parsing_ = true;
  request_bytes_ = text.size();
  UpdateCharge();
  auto parsed = std::make_shared<absl::StatusOr<RequestBuffer>>();
  aside_([&method = method_, text = std::move(text),
          parsed]() mutable { *parsed = RequestsFromJson(method, std::exchange(text, {})); },
         [self = shared_from_this(), parsed] {
           if (self->is_closed_) return self->input_.Release();
           self->OnParsed(std::move(*parsed));
           self->Advance();
         });
}

void GatewayCall::OnParsed(absl::StatusOr<RequestBuffer> parsed) {
  is_parsing_ = false;
  request_bytes_ = 0;
  if (parsed.ok()) {
    requests_ = *std::move(parsed);
    return;
  }
  const RpcStatus status{RpcCode::kInvalidArgument, std::string(parsed.status().message())};
  Abort(status);
  // Report a malformed request in the JSON error format of unary calls, even for a streaming method.
  if (!is_websocket_) Write(HttpStatusOf(status.code), ErrorJson(status), false);
}

void GatewayCall::DeliverRequests() {
  for (int count = 0; !ended() && !is_parsing_; ++count) {
    if (count == kRequestsPerIteration) {
      AdvanceSoon();
      break;
    }
    if (!requests_.empty()) {
      if (!output_.MayStart()) break;
      Deliver(requests_.Pop());
      if (requests_.empty()) std::exchange(requests_, {});
    } else if (expects_input_) {
      std::optional<std::string> message =
          method_.client_streaming() ? reply_->TakeMessage() : reply_->TakeSoleMessage();
      if (!message.has_value()) break;
      expects_input_ = method_.client_streaming();
      ParseRequests(*std::move(message));
    } else {
      if (stream_ != nullptr && !std::exchange(is_half_closed_, true)) stream_->OnHalfClosed();
      // Discard WebSocket messages that arrive after the call's last request. Left unread, they would block the
      // client's Close frame behind them.
      if (!is_websocket_ || !reply_->TakeMessage().has_value()) break;
    }
  }
  UpdateCharge();
}

void GatewayCall::Deliver(std::string_view request) {
  meter_.OnRequest();
  if (stream_ == nullptr) {
    const std::string name = GrpcNameOf(method_);
    const RpcMethod* const method = methods_.Find(name);
    if (method == nullptr) return Finish(UnknownMethod(name));
    if (const auto* unary = std::get_if<RpcUnary>(method)) {
      request_bytes_ = request.size();
      return (*unary)(request, shared_from_this());
    }
    stream_ = std::get<RpcBegin>(*method)(shared_from_this());
  }
  if (!ended() && stream_ != nullptr) stream_->OnMessage(request);
}

// ---- RpcCall methods, which the gRPC service calls.

void GatewayCall::Send(std::string message) {
  std::vector<std::string> pieces;
  pieces.push_back(std::move(message));
  SendPieces(std::move(pieces));
}

void GatewayCall::SendPieces(std::vector<std::string> pieces) {
  if (ended()) return;
  meter_.OnResponse();
  const size_t bytes = SizeOf(pieces);
  for (std::string& piece : pieces) responses_.Adopt(std::move(piece));
  response_sizes_.push_back(bytes);
  owes_progress_ = true;
  UpdateCharge();
  AdvanceSoon();
}

void GatewayCall::Finish(RpcStatus status) {
  if (ended()) return;
  meter_.Finish(status.code);
  status_ = std::move(status);
  AdvanceSoon();
}

size_t GatewayCall::unsent_bytes() const {
  const size_t bytes = responses_.size() + reply_->unsent_bytes();
  // A unary call sees backpressure only from its own connection, so that other clients cannot delay small reads.
  if (ended() || (method_.server_streaming() ? output_.MayProduce() : output_.MayStart())) return bytes;
  owes_progress_ = true;
  return bytes + kCongestedBytes;
}

bool GatewayCall::HasRoomFor(size_t bytes) const {
  if (ended() || output_.MayAdd(bytes)) return true;
  owes_progress_ = true;
  return false;
}

void GatewayCall::Abort(RpcStatus status) {
  if (ended()) return;
  status_ = std::move(status);
  is_aborted_ = true;
  if (stream_ != nullptr) stream_->OnEnded();
}

void GatewayCall::Close() {
  if (!std::exchange(is_closed_, true)) meter_.Close(status_.value_or(RpcStatus()));
  deadline_.Stop();
  stream_.reset();
  std::exchange(requests_, {});
  writer_.reset();
  responses_.Clear();
  response_sizes_.clear();
  // The service or the JSON conversion thread may still hold a request. In that case, the memory stays charged to the
  // connection until this object is destroyed.
  is_aborted_ ? UpdateCharge() : input_.Release();
  output_.Release();
}

// ---- Responses.

// A stream's responses are written as they come. A unary response is written once the call is known to have succeeded.
void GatewayCall::WriteResponses() {
  while (!is_closed_ && reply_->unsent_bytes() < kPieceBytes) {
    if (has_response() && (method_.server_streaming() || (ended() && status_->ok()))) {
      WriteText();
    } else if (ended()) {
      WriteStatus();
    } else {
      break;
    }
  }
  UpdateCharge();
}

// Writes the next part of the first response.
void GatewayCall::WriteText() {
  const bool is_stream = method_.server_streaming();
  std::string text;
  if (!writer_.has_value()) {
    writer_.emplace(*method_.output_type(), responses_, response_sizes_.front());
    response_sizes_.pop_front();
    if (is_stream) text = R"({"result":)";
  }
  const bool is_partial = writer_->Write(kPieceBytes, text);
  if (!is_partial) {
    writer_.reset();
    if (is_stream) text += is_websocket_ ? "}" : "}\n";
  }
  text.shrink_to_fit();
  Write(200, std::move(text), is_stream || is_partial, is_partial);
}

void GatewayCall::WriteStatus() {
  const RpcStatus& status = *status_;
  const int http_status = HttpStatusOf(status.code);
  if (!method_.server_streaming()) return Write(http_status, status.ok() ? "{}" : ErrorJson(status), false);
  Write(has_written_ ? 200 : http_status, status.ok() ? "" : StreamErrorJson(status), false);
}

void GatewayCall::Write(int http_status, std::string body, bool more, bool is_partial) {
  has_written_ = true;
  if (!more) Close();
  reply_->Respond({.status = http_status,
                   .content_type = "application/json",
                   .body = std::move(body),
                   .more = more,
                   .is_partial = is_partial});
}

}  // namespace lockstep::server
