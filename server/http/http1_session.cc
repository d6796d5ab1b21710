#include "server/http/http1_session.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/http/body_reservation.h"
#include "server/http/http_access.h"

namespace lockstep::server {
namespace {

const char* Reason(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 413:
      return "Payload Too Large";
    case 412:
      return "Precondition Failed";
    case 421:
      return "Misdirected Request";
    case 431:
      return "Request Header Fields Too Large";
    case 503:
      return "Service Unavailable";
    default:
      return "Error";
  }
}

// Returns the HTTP status with which a request is refused.
int HttpStatusOf(const absl::Status& why) {
  switch (why.code()) {
    case absl::StatusCode::kUnimplemented:
      return 405;
    case absl::StatusCode::kResourceExhausted:
      return 413;
    case absl::StatusCode::kOutOfRange:
      return 431;
    default:
      return 400;
  }
}

WebSocketCloseCode CloseCodeOf(const absl::Status& why) {
  return absl::IsResourceExhausted(why) ? WebSocketCloseCode::kMessageTooBig : WebSocketCloseCode::kProtocolError;
}

void AppendHeader(std::string_view name, std::string_view value, std::string& out) {
  out.append(name).append(": ").append(value).append("\r\n");
}

}  // namespace

// What whoever answers holds; the session ends before it does, or after.
class Http1Session::Reply final : public HttpReply {
 public:
  explicit Reply(Http1Session& session) : session_(&session) {}

  void Respond(HttpResponse response) override {
    if (session_ != nullptr) session_->Respond(std::move(response));
  }
  size_t unsent_bytes() const override { return session_ == nullptr ? 0 : session_->out_.size(); }
  std::shared_ptr<runtime::MemoryHolder> holder() const override {
    return session_ == nullptr ? nullptr : session_->holder_;
  }
  void AcceptWebSocket() override {
    if (session_ != nullptr) session_->AcceptWebSocket();
  }
  std::optional<std::string> TakeMessage() override {
    return session_ == nullptr ? std::nullopt : session_->TakeMessage(/*is_sole=*/false);
  }
  std::optional<std::string> TakeSoleMessage() override {
    return session_ == nullptr ? std::nullopt : session_->TakeMessage(/*is_sole=*/true);
  }

  void Progress() { TellProgress(); }
  // The last piece has been said.
  void End() {
    session_ = nullptr;
    Forget();
  }
  void Leave() {
    session_ = nullptr;
    TellGone();
  }

 private:
  Http1Session* session_;
};

Http1Session::Http1Session(HttpService& service, std::shared_ptr<runtime::MemoryHolder> holder, runtime::PortKind port,
                           std::function<void()> wants_send)
    : service_(service),
      holder_(std::move(holder)),
      port_(port),
      wants_send_(std::move(wants_send)),
      input_(holder_, runtime::Account::kRequests,
             [this] {
               UpdateCharge();
               wants_send_();
             }),
      unreserved_(holder_, runtime::Account::kRequests),
      output_(holder_, runtime::Account::kResponses) {}

Http1Session::~Http1Session() {
  if (reply_ != nullptr) reply_->Leave();
}

// ---- Requests.

void Http1Session::Receive(std::string_view bytes) {
  if (closing_) {
    discarded_bytes_ += bytes.size();
    return;
  }
  in_.erase(0, std::exchange(in_read_, 0));
  in_.append(bytes);
  Process();
}

void Http1Session::Process() {
  while (!closing_ && (websocket_ != nullptr ? ReadWebSocket() : ParseRequest())) continue;
  if (closing_) {
    parser_.reset();
    websocket_.reset();
    message_.reset();
  }
  if (closing_ || unread().empty()) {
    std::string().swap(in_);
    in_read_ = 0;
  }
  UpdateCharge();
}

bool Http1Session::ParseRequest() {
  if (reply_ != nullptr || unread().empty()) return false;
  if (parser_ == nullptr) {
    if (!out_.empty()) return false;
    parser_ = Http1Parser::ForRequest({service_.options.head_bytes_max, service_.options.body_bytes_max});
  }
  std::string_view input = unread();
  absl::Status status = parser_->Parse(input);
  in_read_ = in_.size() - input.size();
  const bool has_new_head = status.ok() && parser_->has_head() && !request_.has_value();
  if (has_new_head) status = ReadHead();
  if (!status.ok()) {
    Refuse(status);
    return false;
  }
  if (!parser_->is_complete()) return has_new_head;
  Http1Request complete = *std::exchange(request_, std::nullopt);
  if (complete.request.method == "POST") complete.request.body = std::move(parser_->message().body);
  parser_.reset();
  UpdateCharge();
  upgrade_response_ = std::move(complete.upgrade_response);
  Dispatch(complete.request);
  return true;
}

absl::Status Http1Session::ReadHead() {
  Http1Message& head = parser_->message();
  auto request = InterpretRequest(head, service_.options);
  if (!request.ok()) return request.status();
  body_bytes_ = service_.options.body_bytes_max;
  for (const auto& [name, value] : head.headers) {
    if (size_t bytes = 0; name == "content-length" && absl::SimpleAtoi(value, &bytes))
      body_bytes_ = std::min(body_bytes_, bytes);
  }
  head.headers = decltype(head.headers)();
  chunked_ = head.is_http_1_1;
  last_request_ = last_request_ || !head.is_http_1_1 || !head.keep_alive;
  with_body_ = head.method != "HEAD";
  request_ = *std::move(request);
  if (request_->expects_continue && !parser_->is_complete()) {
    out_.Append("HTTP/1.1 100 Continue\r\n\r\n");
    wants_send_();
  }
  return absl::OkStatus();
}

void Http1Session::Dispatch(const HttpRequest& request) {
  head_sent_ = false;
  reply_ = std::make_shared<Reply>(*this);
  HttpAccess access = CheckAccess(service_.options, request, port_);
  allowed_origin_ = std::move(access.allowed_origin);
  if (access.answer.has_value()) {
    service_.counters.CountResponse(*access.answer);
    return Respond(*std::move(access.answer));
  }
  if (service_.pages == nullptr) return Respond({.status = 404, .body = "404 page not found\n"});
  service_.pages(request, std::shared_ptr<Reply>(reply_));
}

void Http1Session::Refuse(const absl::Status& why) {
  const std::string text(why.message());
  error_ = absl::InvalidArgumentError("HTTP/1: " + text);
  service_.counters.CountResponse({.status = HttpStatusOf(why)});
  if (websocket_ != nullptr) return CloseWebSocket(CloseCodeOf(why), text);
  last_request_ = with_body_ = true;
  head_sent_ = false;
  allowed_origin_.clear();
  AppendResponse({.status = HttpStatusOf(why), .body = text + "\n"});
  EndResponse();
  wants_send_();
}

// ---- Responses.

void Http1Session::Respond(HttpResponse response) {
  const bool more = response.more;
  if (websocket_ != nullptr) {
    sole_message_bytes_ = 0;
    const bool continues = std::exchange(is_within_message_, response.is_partial);
    const WebSocketOpcode opcode = continues ? WebSocketOpcode::kContinuation : WebSocketOpcode::kText;
    if (!response.body.empty()) out_.Append(WebSocketFrameHeader(opcode, response.body.size(), !response.is_partial));
    out_.Adopt(std::move(response.body));
    if (!more) out_.Append(WebSocketCloseFrame(WebSocketCloseCode::kNormal, ""));
  } else {
    reserved_bytes_ = 0;
    AppendResponse(std::move(response));
  }
  if (!more) EndResponse();
  UpdateCharge();
  wants_send_();
}

void Http1Session::AppendResponse(HttpResponse response) {
  const bool in_chunks = chunked_ && (head_sent_ || response.more);
  if (!std::exchange(head_sent_, true)) AppendHead(response);
  if (!with_body_) return;
  if (!response.body.empty()) {
    if (in_chunks) out_.Append(absl::StrCat(absl::Hex(response.body.size()), "\r\n"));
    out_.Adopt(std::move(response.body));
    if (in_chunks) out_.Append("\r\n");
  }
  if (in_chunks && !response.more) out_.Append("0\r\n\r\n");
}

void Http1Session::AppendHead(const HttpResponse& response) {
  std::string head = absl::StrCat("HTTP/1.1 ", response.status, " ", Reason(response.status), "\r\n");
  AppendHeader("Content-Type", response.content_type, head);
  if (!allowed_origin_.empty()) {
    AppendHeader(kAllowOrigin, allowed_origin_, head);
    for (const auto& [name, value] : kAllowMore) AppendHeader(name, value, head);
  }
  if (!response.more) AppendHeader("Content-Length", absl::StrCat(response.body.size()), head);
  if (response.more && chunked_) AppendHeader("Transfer-Encoding", "chunked", head);
  // The refused request may be a handshake for another version (RFC 6455, section 4.4).
  if (!error_.ok() && response.status == 400) AppendHeader("Sec-WebSocket-Version", "13", head);
  if (last_request_) AppendHeader("Connection", "close", head);
  out_.Append(head.append("\r\n"));
}

void Http1Session::EndResponse() {
  if (const std::shared_ptr<Reply> reply = std::exchange(reply_, nullptr)) reply->End();
  closing_ = closing_ || last_request_;
}

void Http1Session::Produce(size_t bytes_max, std::string& out) {
  const size_t before = out.size();
  const size_t count = std::min(bytes_max, out_.size());
  out.resize(before + count);
  out_.Read(out.data() + before, count);
  const std::shared_ptr<Reply> drained = count > 0 && out_.empty() ? reply_ : nullptr;
  Process();
  if (drained != nullptr) drained->Progress();
}

void Http1Session::UpdateCharge() {
  size_t arriving = 0;
  if (parser_ != nullptr) arriving = parser_->message().body.capacity();
  if (websocket_ != nullptr && !message_.has_value()) arriving = websocket_->capacity();
  if (closing_) reserved_bytes_ = sole_message_bytes_ = 0;
  if (arriving <= runtime::MemoryBudget::kAllowanceBytes / 2) {
    input_.StopWaiting();
    input_.OnReceived();
  } else if (const size_t bytes = BodyReservation(*holder_, body_bytes_);
             reserved_bytes_ == 0 && input_.Reserve(bytes)) {
    reserved_bytes_ = bytes;
  }
  input_.Set(std::max(reserved_bytes_, std::min(sole_message_bytes_, input_.bytes())));
  const size_t held = sole_message_bytes_ + arriving + (message_.has_value() ? message_->capacity() : 0);
  unreserved_.Set(in_.capacity() + held - std::min(held, input_.bytes()));
  output_.Set(out_.capacity());
}

void Http1Session::Shutdown() {
  last_request_ = true;
  if (reply_ == nullptr) closing_ = true;
}

// ---- WebSockets.

void Http1Session::AcceptWebSocket() {
  if (upgrade_response_.empty() || head_sent_) return;
  head_sent_ = last_request_ = true;
  out_.Append(std::exchange(upgrade_response_, {}));
  body_bytes_ = service_.options.body_bytes_max;
  websocket_ = std::make_unique<WebSocketReader>(body_bytes_);
  wants_send_();
}

bool Http1Session::ReadWebSocket() {
  // Every frame can cause output, so none is read while the client is not reading.
  if (message_.has_value() || out_.size() >= service_.options.unsent_bytes_max) return false;
  std::string_view input = unread();
  auto read = websocket_->Read(input);
  in_read_ = in_.size() - input.size();
  if (!read.ok()) Refuse(read.status());
  if (!read.ok() || !read->has_value()) return false;
  WebSocketReader::Message& message = **read;
  if (message.opcode == WebSocketOpcode::kClose) {
    CloseWebSocket(WebSocketCloseCode::kNormal, "");
  } else if (message.opcode == WebSocketOpcode::kPing) {
    out_.Append(WebSocketFrameHeader(WebSocketOpcode::kPong, message.payload.size()) + message.payload);
    wants_send_();
  } else if (message.opcode != WebSocketOpcode::kPong) {
    message_ = std::move(message.payload);
    std::shared_ptr<Reply>(reply_)->Progress();
  }
  return true;
}

std::optional<std::string> Http1Session::TakeMessage(bool is_sole) {
  if (!message_.has_value()) return std::nullopt;
  std::optional<std::string> message = std::exchange(message_, std::nullopt);
  reserved_bytes_ = 0;
  if (is_sole) sole_message_bytes_ = message->size();
  UpdateCharge();
  // Produce continues with the input.
  wants_send_();
  return message;
}

void Http1Session::CloseWebSocket(WebSocketCloseCode code, std::string_view reason) {
  closing_ = true;
  if (const std::shared_ptr<Reply> reply = std::exchange(reply_, nullptr)) reply->Leave();
  out_.Append(WebSocketCloseFrame(code, reason));
  wants_send_();
}

}  // namespace lockstep::server
