#include "server/http/http2_call.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "server/http/body_reservation.h"
#include "server/http/http2_session.h"
#include "server/http/http_access.h"

namespace lockstep::server {
namespace {

// An estimate of the memory that a service needs for an open call.
constexpr size_t kServiceBytes = 512;

}  // namespace

Http2Call::Http2Call(Http2Session& session, int32_t id)
    : session_(&session),
      service_(session.service()),
      id_(id),
      reader_(session.service().options.message_bytes_max),
      window_bytes_(session.stream_window_bytes()),
      input_(session.holder(), runtime::Account::kRequests,
             [this] {
               UpdateWindow();
               session_->WantSend();
             }),
      output_(session.holder(), runtime::Account::kResponses, [this] { OnRoom(); }) {
  metadata_.peer_address = session.peer_address();
  metadata_.connection = session.holder()->number();
  metadata_.peer_name = session.peer_name();
}

Http2Call::~Http2Call() = default;

void Http2Call::OnHeader(std::string_view name, std::string_view value) {
  if (name == ":path") {
    path_ = value;
  } else if (name == ":method") {
    method_ = value;
  } else if (name == "content-type") {
    content_type_ = value;
  } else if (name == ":authority" || (name == "host" && metadata_.authority.empty())) {
    metadata_.authority = value;
  } else if (name == "origin") {
    origin_ = value;
  } else if (name == "content-length") {
    if (!absl::SimpleAtoi(absl::string_view(value.data(), value.size()), &body_bytes_)) body_bytes_ = SIZE_MAX;
  } else if (name == "grpc-timeout") {
    metadata_.timeout_micros = ParseGrpcTimeout(value);
    has_malformed_timeout_ = !value.empty() && !metadata_.timeout_micros.has_value();
  } else if (name == "hasleader" || name == "grpc-metadata-hasleader") {
    metadata_.has_leader = value == "true";
  } else if (name == "token" || (name == "authorization" && metadata_.token.empty())) {
    metadata_.token = value;
  }
  // A client may never finish its headers.
  if (value.size() > kServiceBytes) UpdateCharge();
}

void Http2Call::OnHeaders() {
  session_->Interleave(*this);
  kind_ = method_ == "POST" && content_type_.starts_with("application/grpc") ? Kind::kStream : Kind::kPage;
  UpdateCharge();
  if (!Admits(0)) {
    if (kind_ != Kind::kPage && service_.methods.Find(path_) != nullptr) meter_.Begin(service_, path_, metadata_);
    return RefuseRequest();
  }
  if (kind_ == Kind::kPage) return BeginPage();
  BeginCall();
}

size_t Http2Call::HeldBytes() const {
  const size_t headers = method_.size() + path_.size() + content_type_.size() + origin_.size() +
                         metadata_.authority.size() + metadata_.token.size();
  return sizeof(Http2Call) + kServiceBytes + headers + request_bytes_ +
         std::max(reserved_bytes_, reader_.capacity() + body_.capacity());
}

void Http2Call::UpdateCharge() {
  input_.Set(HeldBytes());
  ChargeOutput();
}

void Http2Call::ChargeOutput(size_t taken_bytes) {
  output_.Set(out_.capacity());
  if (session_ == nullptr) return;
  const bool awaits_client = !out_.empty() && session_->SendWindow(*this) <= taken_bytes;
  if (awaits_client || output_holder_ != nullptr) output_.MoveTo(awaits_client ? output_holder() : session_->holder());
}

std::shared_ptr<runtime::MemoryHolder> Http2Call::output_holder() {
  if (output_holder_ == nullptr && session_ != nullptr)
    output_holder_ = std::make_shared<runtime::MemoryHolder>(session_->holder(), [this] { Evict(); });
  return output_holder_;
}

void Http2Call::DiscardOutput() {
  out_.Clear();
  output_.Set(0);
}

void Http2Call::Evict() {
  DiscardOutput();
  session_->Reset(*this);
  if (ended_) return;
  if (kind_ != Kind::kPage) return End({RpcCode::kUnavailable, "the client did not read its responses"});
  ended_ = true;
  TellGone();
}

void Http2Call::RefuseUpload() {
  if (reserved_bytes_ == 0) return;
  session_->holder()->budget().Count(runtime::MemoryStrike::kRefusal, runtime::Account::kRequests);
  RefuseRequest();
}

void Http2Call::UpdateWindow() {
  if (session_ == nullptr || half_closed_ || deferred_) return;
  const int64_t usual_bytes = session_->stream_window_bytes();
  const size_t arrived = kind_ == Kind::kPage ? body_.size() : reader_.kept_bytes();
  size_t announced = reader_.announced_bytes();
  if (kind_ == Kind::kPage && arrived > 0) announced = std::min(body_bytes_, service_.options.body_bytes_max);
  if (!ended_ && reserved_bytes_ == 0 && static_cast<int64_t>(announced) > usual_bytes) {
    const size_t bytes = kind_ == Kind::kPage ? BodyReservation(*session_->holder(), announced) : announced;
    if (!input_.Reserve(bytes)) {
      session_->OnAwaitsMemory(id_);
      const size_t bytes_max = arrived + static_cast<size_t>(std::max<int64_t>(window_bytes_, 0));
      if (reader_.capacity() > bytes_max) reader_.Allocate(bytes_max);
      if (body_.capacity() > bytes_max) SetCapacity(body_, bytes_max);
      return;
    }
    reserved_bytes_ = bytes;
    input_.MoveTo(session_->uploads());
    if (kind_ != Kind::kPage) reader_.Allocate(announced);
    UpdateCharge();
  }
  const size_t expected = kind_ == Kind::kPage && reserved_bytes_ > 0 ? announced : reserved_bytes_;
  const auto missing = static_cast<int64_t>(expected - std::min(expected, arrived));
  if (window_bytes_ >= missing + usual_bytes / 2) return;
  const int64_t window = missing + usual_bytes;
  session_->OpenWindow(*this, window - std::exchange(window_bytes_, window));
}

void Http2Call::OnWait() {
  meter_.OnWait();
  if (is_seated_ && !std::exchange(awaits_admission_, true)) session_->seat().OnWait();
}

void Http2Call::OnWaitEnded(bool has_started) {
  meter_.OnWaitEnded(has_started);
  if (std::exchange(awaits_admission_, false)) session_->seat().OnWaitEnded(has_started);
}

void Http2Call::LeaveSeat(bool is_answered) {
  OnWaitEnded(/*has_started=*/false);
  if (!std::exchange(is_seated_, false)) return;
  session_->seat().OnEnded(is_answered);
  if (unary_ == nullptr) session_->CountDelivered(-1);
}

void Http2Call::OnLasting() {
  meter_.OnLasting();
  LeaveSeat(/*is_answered=*/false);
  if (session_ != nullptr && !std::exchange(is_lasting_, true)) session_->CountLasting(1);
}

// Other connections may have filled the account since this one last read. If it stops reading now, the size of that one
// read bounds its small calls.
bool Http2Call::Admits(size_t bytes) {
  const bool is_last_read = session_->holder()->is_congested(runtime::Account::kRequests) && !session_->wants_read();
  return (is_last_read && HeldBytes() + bytes <= runtime::MemoryBudget::kAllowanceBytes / 4) || input_.Admits(bytes);
}

void Http2Call::RefuseRequest() {
  // HPACK lets a few bytes stand for kilobytes of headers, which must not wait here for the client to read the error.
  for (std::string* text : {&path_, &content_type_, &origin_, &metadata_.authority, &metadata_.token, &body_}) {
    std::string().swap(*text);
  }
  if (method_ != "HEAD") std::string().swap(method_);
  reader_.Clear();
  if (kind_ != Kind::kPage) return End({RpcCode::kUnavailable, kRequestRefused});
  // Headers alone need no window. A body would keep the call, for which there is no memory, until the client reads it.
  UpdateCharge();
  const bool may_wait = session_->holder()->held(runtime::Account::kRequests) <= runtime::MemoryBudget::kAllowanceBytes;
  RefusePage({.status = 503, .body = may_wait ? std::string(kRequestRefused) + "\n" : ""});
}

void Http2Call::RefusePage(HttpResponse response) {
  if (!ended_) service_.counters.CountResponse(response);
  Respond(std::move(response));
}

void Http2Call::BeginCall() {
  // The host is not checked: gRPC clients put all sorts of things there, and browsers speak HTTP/2 only with TLS.
  if (!service_.options.access.AllowsOrigin(origin_)) return End({RpcCode::kPermissionDenied, kForeignOrigin});
  const RpcMethod* method = service_.methods.Find(path_);
  if (method == nullptr) return End(UnknownMethod(path_));
  meter_.Begin(service_, path_, metadata_);
  if (metadata_.timeout_micros.has_value()) {
    deadline_micros_ = std::max<int64_t>(1, meter_.begun_micros() + *metadata_.timeout_micros);
    session_->WatchDeadline(deadline_micros_);
  }
  if (const auto* unary = std::get_if<RpcUnary>(method)) {
    kind_ = Kind::kUnary;
    unary_ = unary;
    is_seated_ = true;
    return session_->OnCall(meter_.begun_micros(), metadata_.timeout_micros);
  }
  OnLasting();
  begin_ = &std::get<RpcBegin>(*method);
  Deliver({});
}

void Http2Call::BeginPage() {
  OnLasting();
  if (method_ == "POST") return;  // Its body comes first.
  if (method_ != "GET" && method_ != "HEAD" && method_ != "OPTIONS")
    return RefusePage({.status = 405, .body = "Method Not Allowed\n"});
  page_is_ready_ = true;
  Deliver({});
}

void Http2Call::AskForPage() {
  page_is_ready_ = false;
  const size_t query = std::min(path_.find('?'), path_.size());
  const HttpRequest request{.method = method_,
                            .path = path_.substr(0, query),
                            .query = query < path_.size() ? path_.substr(query + 1) : "",
                            .body = std::exchange(body_, {}),
                            .host = metadata_.authority,
                            .origin = origin_,
                            .token = metadata_.token,
                            .has_leader = metadata_.has_leader,
                            .timeout_micros = metadata_.timeout_micros,
                            .has_malformed_timeout = has_malformed_timeout_};
  request_bytes_ = request.body.size();
  OnRequestArrived();
  UpdateCharge();
  HttpAccess access = CheckAccess(service_.options, request, session_->port());
  allowed_origin_ = std::move(access.allowed_origin);
  if (access.answer.has_value()) return RefusePage(*std::move(access.answer));
  if (service_.pages == nullptr) return Respond({.status = 404, .body = "404 page not found\n"});
  service_.pages(request, shared_from_this());
}

std::shared_ptr<runtime::MemoryHolder> Http2Call::holder() const {
  return session_ == nullptr ? nullptr : session_->holder();
}

void Http2Call::Respond(HttpResponse response) {
  if (ended_ || session_ == nullptr) return;
  request_bytes_ = 0;
  OnRequestArrived();
  ended_ = !response.more;
  if (ended_) Forget();
  const size_t body_bytes = response.body.size();
  if (method_ != "HEAD") out_.Adopt(std::exchange(response.body, {}));
  UpdateCharge();
  if (!headers_sent_) {
    headers_sent_ = true;
    session_->SendPageHeaders(*this, response, body_bytes);
  } else if (std::exchange(waiting_, false)) {
    session_->Resume(*this);
  }
}

void Http2Call::OnData(std::string_view bytes) {
  window_bytes_ -= static_cast<int64_t>(bytes.size());
  // The body of a request other than POST has no meaning.
  if (ended_ || (kind_ == Kind::kPage && method_ != "POST")) return UpdateWindow();
  // A stream, such as that of a lease's renewals, outlasts a flood of requests on its connection.
  const bool is_renewal = kind_ == Kind::kStream && reader_.kept_bytes() + bytes.size() <= kServiceBytes;
  if (reserved_bytes_ > 0) session_->uploads()->RecordTransfer(bytes.size());
  const bool has_room = reserved_bytes_ > 0 || is_renewal || (awaits_memory() && !session_->wants_read());
  if (!has_room && !Admits(bytes.size())) return RefuseRequest();
  if (kind_ == Kind::kPage) {
    if (body_.size() + bytes.size() > service_.options.body_bytes_max) {
      std::string().swap(body_);
      return RefusePage({.status = 413, .body = "the body is too long\n"});
    }
    body_.append(bytes);
  }
  Deliver(bytes);
}

void Http2Call::OnPadding(size_t bytes) {
  window_bytes_ -= static_cast<int64_t>(bytes);
  UpdateWindow();
}

void Http2Call::OnRequestArrived() {
  if (std::exchange(reserved_bytes_, 0) > 0) input_.MoveTo(session_->holder());
  input_.StopWaiting();
  input_.OnReceived();
}

void Http2Call::OnHalfClosed() {
  half_closed_ = true;
  if (ended_) return;
  if (kind_ == Kind::kPage && method_ == "POST") page_is_ready_ = true;
  Deliver({});
}

bool Http2Call::MayDeliver() {
  // A stream whose client has read all its messages goes on, so that other responses do not delay renewals.
  if (stream_ != nullptr && out_.empty() && !deferred_) return true;
  deferred_ = deferred_ || !output_.MayStart() || (kind_ == Kind::kPage && !session_->TakePageTurn(*this));
  return !deferred_;
}

void Http2Call::Deliver(std::string_view bytes) {
  if (kind_ != Kind::kPage) {
    DeliverMessages(bytes);
  } else if (page_is_ready_ && MayDeliver()) {
    AskForPage();
  }
  UpdateWindow();
  UpdateCharge();
}

void Http2Call::DeliverMessages(std::string_view bytes) {
  if (begin_ != nullptr && MayDeliver()) stream_ = (*std::exchange(begin_, nullptr))(shared_from_this());
  const RpcStatus status = reader_.Add(
      bytes, [this](std::string_view message) { return DeliverMessage(message); },
      [this] { return !ended_ && MayDeliver(); });
  if (ended_ || !status.ok()) reader_.Clear();
  if (!status.ok()) End(status);
  if (ended_ || deferred_ || !half_closed_ || std::exchange(half_close_delivered_, true)) return;
  if (kind_ == Kind::kStream && !reader_.within_message() && stream_ != nullptr) return stream_->OnHalfClosed();
  if (kind_ == Kind::kStream || unary_ != nullptr) {
    End({RpcCode::kInternal, "grpc: the call ended before its message did"});
  }
}

// Returns true if the call is still open.
bool Http2Call::DeliverMessage(std::string_view message) {
  meter_.OnRequest();
  OnRequestArrived();
  if (kind_ == Kind::kStream) {
    if (stream_ != nullptr) stream_->OnMessage(message);
  } else if (const RpcUnary* unary = std::exchange(unary_, nullptr)) {
    request_bytes_ = message.size();
    session_->CountDelivered(1);
    (*unary)(message, shared_from_this());
  } else {
    End({RpcCode::kInternal, "grpc: a unary call has one message"});
  }
  return !ended_;
}

void Http2Call::OnRoom() {
  if (!ended_ && std::exchange(deferred_, false)) Deliver({});
  if (producer_paused_) OnProgress();
}

size_t Http2Call::unsent_bytes() const {
  if (ended_ || kind_ == Kind::kPage) return out_.size();
  // A unary call waits only for its own connection, so that other clients cannot delay small reads.
  if (kind_ == Kind::kUnary ? output_.MayStart() : output_.MayProduce()) return out_.size();
  producer_paused_ = true;
  return out_.size() + kCongestedBytes;
}

bool Http2Call::HasRoomFor(size_t bytes) const {
  if (ended_ || output_.MayAdd(bytes)) return true;
  producer_paused_ = true;
  return false;
}

void Http2Call::BeginMessage(size_t bytes) {
  meter_.OnResponse();
  std::string prefix;
  AppendGrpcPrefix(bytes, prefix);
  out_.Append(prefix);
}

void Http2Call::Send(std::string message) {
  if (ended_) return;
  BeginMessage(message.size());
  out_.Adopt(std::move(message));
  ChargeOutput();
  Wake();
}

void Http2Call::SendPieces(std::vector<std::string> pieces) {
  size_t bytes = 0;
  for (const std::string& piece : pieces) bytes += piece.size();
  if (ended_) return;
  BeginMessage(bytes);
  for (std::string& piece : pieces) out_.Adopt(std::move(piece));
  ChargeOutput();
  Wake();
}

void Http2Call::Wake() {
  if (!headers_sent_) {
    headers_sent_ = true;
    session_->SendHeaders(*this);
  } else if (std::exchange(waiting_, false)) {
    session_->Resume(*this);
  }
}

void Http2Call::Finish(RpcStatus status) {
  if (ended_) return;
  ended_ = true;
  status_ = std::move(status);
  meter_.Finish(status_.code);
  OnRequestArrived();
  LeaveSeat(/*is_answered=*/!abandoned_);
  if (!abandoned_) request_bytes_ = 0;
  UpdateCharge();
  if (!headers_sent_) {
    headers_sent_ = true;
    session_->SendStatusOnly(*this);
  } else if (std::exchange(waiting_, false)) {
    session_->Resume(*this);
  }
}

// Ends the call from this side of the service.
void Http2Call::End(RpcStatus status) {
  abandoned_ = true;
  if (!ended_ && !meter_.has_begun()) service_.counters.Count(status);
  Finish(std::move(status));
  if (stream_ != nullptr) stream_->OnEnded();
}

void Http2Call::Release() { stream_.reset(); }

std::optional<size_t> Http2Call::Read(char* out, size_t size, bool* last) {
  const size_t count = out_.Read(out, size);
  if (output_holder_ != nullptr) output_holder_->RecordTransfer(count);
  ChargeOutput(count);
  *last = ended_ && out_.empty();
  waiting_ = count == 0 && !*last;
  if (waiting_) return std::nullopt;
  return count;
}

void Http2Call::OnProgress() {
  producer_paused_ = false;
  if (!ended_ && stream_ != nullptr && std::exchange(deferred_, false)) Deliver({});
  if (!ended_ && stream_ != nullptr) stream_->OnProgress();
  if (!ended_ && kind_ == Kind::kPage) TellProgress();
}

void Http2Call::OnTime(int64_t now_micros) {
  if (!ended_ && deadline_micros_ != 0 && now_micros >= deadline_micros_) {
    End({RpcCode::kDeadlineExceeded, "context deadline exceeded"});
  }
}

void Http2Call::OnClosed() {
  OnRequestArrived();
  LeaveSeat(/*is_answered=*/false);
  if (is_lasting_) session_->CountLasting(-1);
  if (output_holder_ != nullptr) output_holder_->Close();
  session_ = nullptr;
  out_.Clear();
  reader_.Clear();
  std::string().swap(body_);
  // A cancelled request stays charged while a service holds it, or a client could queue any number of them there.
  abandoned_ || !ended_ ? UpdateCharge() : input_.Release();
  output_.Release();
  if (!ended_) status_ = {RpcCode::kCancelled, "context canceled"};
  meter_.Close(status_);
  if (std::exchange(ended_, true)) return;
  if (stream_ != nullptr) stream_->OnEnded();
  if (kind_ == Kind::kPage) TellGone();
}

}  // namespace lockstep::server
