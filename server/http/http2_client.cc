#include "server/http/http2_client.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::server {
namespace {

constexpr size_t kClientSpaceBytes = 64 << 10;
constexpr size_t kClientPieceBytes = 64 << 10;
constexpr size_t kUnsentBytesMax = 1 << 20;
constexpr size_t kReplyBytesMax = INT32_MAX;
constexpr int32_t kWindowBytes = 64 << 20;
constexpr int64_t kTimeoutMillisMax = 99'999'999;  // The header has room for eight digits.

nghttp2_nv NameValue(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));  // nghttp2 does not change them.
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

// A Session is one connection with its HTTP/2 state.
class Http2Client::Session final : private runtime::ConnectionHandler {
 public:
  explicit Session(Http2Client& client);
  ~Session() override { nghttp2_session_del(library); }

  // Returns false once the connection has closed, has received a GOAWAY, or has no stream id left.
  bool takes_calls() const { return !close_timer_.is_set() && nghttp2_session_check_request_allowed(library) != 0; }
  void SendSoon() {
    if (!send_timer_.is_set()) send_timer_.Set(0, [this] { Send(); });
  }
  // Ends the calls with kUnavailable, and destroys this object.
  void Close(const absl::Status& why);

  nghttp2_session* library = nullptr;
  bool has_server_settings = false;
  std::map<int32_t, Stream*> active;  // These are the calls that nghttp2 has, by HTTP/2 stream id.

 private:
  void Send();

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return client_.space_; }
  void OnBytes(size_t count) override;
  void OnProgress() override { SendSoon(); }
  void OnClosed(const absl::Status& why) override;

  Http2Client& client_;
  runtime::Timer send_timer_;
  runtime::Timer close_timer_;
  std::unique_ptr<runtime::Connection> connection_;
};

class Http2Client::Stream final : public OpenRpc {
 public:
  Stream(Http2Client& client, const RpcRequest& request, RpcHandler& handler)
      : client_(client), handler_(handler), number_(++client.last_number_), is_last_(request.is_last) {
    client_.streams_.emplace_hint(client_.streams_.end(), number_, this);
    AppendGrpcMessage(request.message, out_);
  }
  ~Stream() override {
    client_.streams_.erase(number_);
    if (id_ == 0) return;
    session_->active.erase(id_);
    nghttp2_submit_rst_stream(session_->library, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
    session_->SendSoon();
  }

  void Send(std::string_view message) override {
    if (id_ == 0) return;
    out_.erase(0, std::exchange(sent_, 0));
    AppendGrpcMessage(message, out_);
    nghttp2_session_resume_data(session_->library, id_);
    session_->SendSoon();
  }
  void SetPaused(bool paused) override {
    if (std::exchange(is_paused_, paused) == paused || id_ == 0) return;
    Acknowledge(0);
    session_->SendSoon();
  }
  bool may_have_run() const override { return may_have_run_; }

  void Activate(Session& session, int32_t id) {
    session_ = &session;
    id_ = id;
    session.active.emplace_hint(session.active.end(), id, this);
  }

  ssize_t Read(uint8_t* out, size_t size, uint32_t& flags) {
    if (!session_->has_server_settings || sent_ == out_.size()) return NGHTTP2_ERR_DEFERRED;
    may_have_run_ = true;
    const size_t count = std::min(size, out_.size() - sent_);
    std::memcpy(out, out_.data() + sent_, count);
    sent_ += count;
    if (is_last_ && sent_ == out_.size()) flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(count);
  }

  void OnHeader(std::string_view name, std::string_view value) {
    if (name == "grpc-message") status_.text = PercentDecode(value);
    if (name != "grpc-status") return;
    int code = -1;
    std::from_chars(value.data(), value.data() + value.size(), code);
    const bool known = code >= 0 && code <= static_cast<int>(RpcCode::kUnauthenticated);
    status_.code = known ? static_cast<RpcCode>(code) : RpcCode::kUnknown;
    if (status_.ok()) status_.text.clear();
  }

  void OnData(std::string_view bytes) {
    Acknowledge(bytes.size());
    const RpcStatus read = reader_.Add(bytes, [this](std::string_view message) {
      client_.Notify({number_, std::string(message)});
      return true;
    });
    if (read.ok()) return;
    nghttp2_submit_rst_stream(session_->library, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
    Fail({RpcCode::kInternal, "the response cannot be read: " + read.text});
  }

  // The server has ended its side, or the stream has been reset with `error`.
  void OnClosed(uint32_t error) {
    if (error == NGHTTP2_REFUSED_STREAM) may_have_run_ = false;
    if (id_ != 0) session_->active.erase(std::exchange(id_, 0));
    client_.Notify({number_, std::nullopt});
  }
  void Fail(RpcStatus status) {
    status_ = std::move(status);
    OnClosed(NGHTTP2_NO_ERROR);
  }

  // The handler may destroy this object.
  void Deliver(const std::optional<std::string>& message) {
    message.has_value() ? handler_.OnMessage(*message) : handler_.OnEnded(RpcStatus(status_));
  }

 private:
  // Opens the stream's flow-control window again, unless the call is paused.
  void Acknowledge(size_t bytes) {
    unacknowledged_ += bytes;
    if (!is_paused_) nghttp2_session_consume_stream(session_->library, id_, std::exchange(unacknowledged_, 0));
  }

  Http2Client& client_;
  RpcHandler& handler_;
  const uint64_t number_;
  const bool is_last_;
  Session* session_ = nullptr;  // The pointer is valid while `id_` is not zero.
  int32_t id_ = 0;              // It is zero unless the stream is in Session::active.
  std::string out_;
  size_t sent_ = 0;
  bool may_have_run_ = false;
  bool is_paused_ = false;
  size_t unacknowledged_ = 0;
  GrpcMessageReader reader_{kReplyBytesMax};
  RpcStatus status_{RpcCode::kUnavailable, "the call ended without a status"};
};

// One invocation of Call, with its deadline.
class Http2Client::Unary final : public RpcHandler {
 public:
  Unary(Http2Client& client, const RpcRequest& request, Done done)
      : client_(client), done_(std::move(done)), timer_(client.scheduler_), call_(client.Open(request, *this)) {
    timer_.Set(request.timeout_micros, [this] { OnEnded({RpcCode::kDeadlineExceeded, "context deadline exceeded"}); });
  }

  void OnMessage(std::string_view message) override { reply_ = message; }
  // `done` may destroy the client, so it runs in a task of its own.
  void OnEnded(const RpcStatus& status) override {
    call_.reset();
    timer_.Set(0, [this, status] {
      const auto self = client_.unary_calls_.extract(this);
      done_(status, status.ok() ? std::move(reply_) : "");
    });
  }

 private:
  Http2Client& client_;
  const Done done_;
  std::string reply_;
  runtime::Timer timer_;
  std::unique_ptr<OpenRpc> call_;
};

struct Http2Client::Callbacks {
  static Session& Of(void* user) { return *static_cast<Session*>(user); }

  static Stream* Find(void* user, int32_t id) {
    const auto at = Of(user).active.find(id);
    return at == Of(user).active.end() ? nullptr : at->second;
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void* user) {
    if (Stream* stream = Find(user, frame->hd.stream_id)) {
      stream->OnHeader({reinterpret_cast<const char*>(name), name_size},
                       {reinterpret_cast<const char*>(value), value_size});
    }
    return 0;
  }

  static int OnData(nghttp2_session* session, uint8_t, int32_t id, const uint8_t* data, size_t size, void* user) {
    nghttp2_session_consume_connection(session, size);
    if (Stream* stream = Find(user, id)) stream->OnData({reinterpret_cast<const char*>(data), size});
    return 0;
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    const nghttp2_frame_hd& head = frame->hd;
    if (head.type == NGHTTP2_SETTINGS && !std::exchange(Of(user).has_server_settings, true)) {
      for (const auto& [id, stream] : Of(user).active) nghttp2_session_resume_data(session, id);
    }
    const bool is_end =
        (head.type == NGHTTP2_HEADERS || head.type == NGHTTP2_DATA) && (head.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (!is_end || nghttp2_session_get_stream_local_close(session, head.stream_id) != 0) return 0;
    // The server has finished a call whose client side is still open.
    if (Stream* stream = Find(user, head.stream_id)) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, head.stream_id, NGHTTP2_CANCEL);
      stream->OnClosed(NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, int32_t id, uint32_t error, void* user) {
    if (Stream* stream = Find(user, id)) stream->OnClosed(error);
    return 0;
  }

  static ssize_t Read(nghttp2_session*, int32_t id, uint8_t* out, size_t size, uint32_t* flags, nghttp2_data_source*,
                      void* user) {
    Stream* const stream = Find(user, id);
    return stream == nullptr ? ssize_t{NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE} : stream->Read(out, size, *flags);
  }

  static const nghttp2_session_callbacks* Table() {
    static const nghttp2_session_callbacks* const table = [] {
      nghttp2_session_callbacks* made = nullptr;
      LOCKSTEP_CHECK(nghttp2_session_callbacks_new(&made) == 0);
      nghttp2_session_callbacks_set_on_header_callback(made, OnHeader);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(made, OnData);
      nghttp2_session_callbacks_set_on_frame_recv_callback(made, OnFrame);
      nghttp2_session_callbacks_set_on_stream_close_callback(made, OnStreamClosed);
      return made;
    }();
    return table;
  }
};

Http2Client::Http2Client(const runtime::Clock& /*clock*/, runtime::Scheduler& scheduler, runtime::Network& network,
                         std::string address, bool is_secure)
    : scheduler_(scheduler),
      network_(network),
      address_(std::move(address)),
      is_secure_(is_secure),
      space_(kClientSpaceBytes),
      deliver_timer_(scheduler) {}

Http2Client::~Http2Client() { unary_calls_.clear(); }

Http2Client::Session::Session(Http2Client& client)
    : client_(client), send_timer_(client.scheduler_), close_timer_(client.scheduler_) {
  nghttp2_option* option = nullptr;
  LOCKSTEP_CHECK(nghttp2_option_new(&option) == 0);
  nghttp2_option_set_no_auto_window_update(option, 1);
  LOCKSTEP_CHECK(nghttp2_session_client_new2(&library, Callbacks::Table(), this, option) == 0);
  nghttp2_option_del(option);
  const std::array<nghttp2_settings_entry, 2> settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<uint32_t>(client.stream_window_bytes_)},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}};
  nghttp2_submit_settings(library, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(library, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
  connection_ = client.network_.Connect(client.address_, *this);
}

void Http2Client::Call(std::string_view method, std::string_view message, int64_t timeout_micros, Done done) {
  const RpcRequest request{.method = method, .message = message, .token = token_, .timeout_micros = timeout_micros};
  auto call = std::make_unique<Unary>(*this, request, std::move(done));
  const Unary* const key = call.get();
  unary_calls_[key] = std::move(call);
}

std::unique_ptr<OpenRpc> Http2Client::Open(const RpcRequest& request, RpcHandler& handler) {
  if (sessions_.empty() || !sessions_.back()->takes_calls()) sessions_.push_back(std::make_unique<Session>(*this));
  Session& session = *sessions_.back();
  auto stream = std::make_unique<Stream>(*this, request, handler);
  const std::string_view authority = address_.starts_with("unix:") ? "localhost" : std::string_view(address_);
  std::array<nghttp2_nv, 9> headers = {
      NameValue(":method", "POST"),       NameValue(":scheme", is_secure_ ? "https" : "http"),
      NameValue(":path", request.method), NameValue(":authority", authority),
      NameValue("te", "trailers"),        NameValue("content-type", "application/grpc")};
  size_t count = 6;
  const int64_t millis = (request.timeout_micros + 999) / 1000;
  const std::string timeout = absl::StrCat(millis, "m");
  if (millis > 0 && millis <= kTimeoutMillisMax) headers[count++] = NameValue("grpc-timeout", timeout);
  if (!request.token.empty()) headers[count++] = NameValue("token", request.token);
  if (request.has_leader) headers[count++] = NameValue("hasleader", "true");
  nghttp2_data_provider body{{.ptr = nullptr}, Callbacks::Read};
  const int32_t id = nghttp2_submit_request(session.library, nullptr, headers.data(), count, &body, nullptr);
  if (id < 0) {
    stream->Fail({RpcCode::kUnavailable, absl::StrCat("the call cannot be started: ", nghttp2_strerror(id))});
    return stream;
  }
  stream->Activate(session, id);
  session.SendSoon();
  return stream;
}

void Http2Client::Session::Send() {
  // Nothing is handed to a connection that has closed, so that new calls on it count as not sent.
  while (!close_timer_.is_set() && connection_->unsent_bytes() < kUnsentBytesMax) {
    std::string out;
    const uint8_t* data = nullptr;
    while (out.size() < kClientPieceBytes) {
      const ssize_t size = nghttp2_session_mem_send(library, &data);
      if (size <= 0) break;
      out.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
    }
    if (out.empty()) break;
    std::vector<runtime::SharedBytes> parts;
    parts.emplace_back(std::move(out));
    connection_->Write(std::move(parts));
  }
  if (active.empty() && !takes_calls()) OnClosed(absl::UnavailableError("the connection is used up"));
}

void Http2Client::Session::OnBytes(size_t count) {
  client_.received_bytes_ += count;
  const auto* const bytes = reinterpret_cast<const uint8_t*>(client_.space_.data());
  const ssize_t taken = nghttp2_session_mem_recv(library, bytes, count);
  if (taken < 0) return OnClosed(absl::InternalError(nghttp2_strerror(static_cast<int>(taken))));
  if (nghttp2_session_want_read(library) == 0) return OnClosed(absl::UnavailableError("the server has gone away"));
  SendSoon();
}

// This runs within a call of the connection, which therefore must last until the task ends.
void Http2Client::Session::OnClosed(const absl::Status& why) {
  if (!close_timer_.is_set()) close_timer_.Set(0, [this, why] { Close(why); });
}

void Http2Client::Session::Close(const absl::Status& why) {
  const std::string where = client_.address_ + ": ";
  const std::string reason(why.message());
  const RpcStatus status{RpcCode::kUnavailable, reason.starts_with(where) ? reason : where + reason};
  connection_.reset();
  while (!active.empty()) active.begin()->second->Fail(status);
  auto& sessions = client_.sessions_;
  sessions.erase(std::ranges::find_if(sessions, [this](const auto& session) { return session.get() == this; }));
}

void Http2Client::Disconnect(const absl::Status& why) {
  while (!sessions_.empty()) sessions_.back()->Close(why);
}

void Http2Client::Notify(Notification notification) {
  notifications_.push_back(std::move(notification));
  if (!deliver_timer_.is_set()) deliver_timer_.Set(0, [this] { Deliver(); });
}

void Http2Client::Deliver() {
  for (const Notification& notification : std::exchange(notifications_, {})) {
    const auto at = streams_.find(notification.stream);
    if (at != streams_.end()) at->second->Deliver(notification.message);
  }
}

}  // namespace lockstep::server
