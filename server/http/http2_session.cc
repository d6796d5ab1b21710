#include "server/http/http2_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "core/check.h"
#include "server/http/http_access.h"

// This function is null before nghttp2 1.67.
extern "C" void nghttp2_option_set_glitch_rate_limit(nghttp2_option*, uint64_t, uint64_t) __attribute__((weak));

namespace lockstep::server {
namespace {

constexpr int64_t kDeadlineStepMicros = 20'000;
constexpr int64_t kDeadlineWaitMicrosMax = 60'000'000;
constexpr int32_t kStreamWindowBytes = 1 << 20;
constexpr int32_t kConnectionWindowBytes = 16 << 20;
constexpr size_t kQueuedFramesMax = 1000;
constexpr int kPagesPerTurn = 16;
// A client acknowledges this ping after it has read the first GOAWAY, so all of its calls have arrived by then.
constexpr std::array<uint8_t, 8> kShutdownPing = {'s', 'h', 'u', 't', 'd', 'o', 'w', 'n'};
// The final GOAWAY waits at most this long for that acknowledgement.
constexpr int64_t kShutdownPingMicros = 250'000;

// This many calls within this time show that the client is busy, and make the session send a probe.
constexpr size_t kBusyCalls = 8;
constexpr int64_t kBusyMicros = 10'000;
// A probe costs two system calls, so one that has found little lag is not repeated for this long.
constexpr int64_t kProbePauseMicros = 100'000;
constexpr std::array<uint8_t, 8> kProbePing = {'p', 'r', 'o', 'b', 'e'};
constexpr int64_t kUsualTimeoutMicros = 5'000'000;

// Returns how many small calls fill a quarter of the scale of requests. Some clients send the headers of all their
// calls before any request, so nothing else could hold those back.
size_t CallsThatFit(const runtime::MemoryBudget& memory) {
  constexpr size_t kCallBytes = 1536;
  return memory.scale(runtime::Account::kRequests) / 4 / kCallBytes + 1;
}

// Returns a window with which several thousand streams fit into the account for requests, if that is large enough.
int32_t StreamWindowBytes(const runtime::MemoryBudget& memory) {
  return static_cast<int32_t>(std::clamp<size_t>(memory.scale(runtime::Account::kRequests) / 8192,
                                                 runtime::MemoryBudget::kAllowanceBytes, kStreamWindowBytes));
}

uint8_t* Bytes(std::string_view text) {
  // nghttp2 does not change them.
  return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));
}

// A header whose name and value outlive the call that submits it.
nghttp2_nv Fixed(std::string_view name, std::string_view value) {
  return {Bytes(name), Bytes(value), name.size(), value.size(),
          NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

nghttp2_nv Varying(std::string_view name, std::string_view value) {
  return {Bytes(name), Bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

constexpr std::array<std::string_view, 17> kCodes = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                                     "9", "10", "11", "12", "13", "14", "15", "16"};

const nghttp2_nv kOk = Fixed(":status", "200");
const nghttp2_nv kGrpc = Fixed("content-type", "application/grpc");

nghttp2_nv CodeHeader(const RpcStatus& status) {
  return Fixed("grpc-status", kCodes[static_cast<size_t>(status.code)]);
}

}  // namespace

// nghttp2's callbacks, as one type, so that they are this class's own.
struct Http2Session::Callbacks {
  static Http2Session& Of(void* user) { return *static_cast<Http2Session*>(user); }

  // nghttp2 allocates through these functions, so that its streams, queued frames and partial headers are charged.
  // Each block records its own size, because the allocator's rounding would make the budget differ between runs.
  struct alignas(std::max_align_t) BlockHeader {
    size_t bytes;
  };
  static BlockHeader* HeaderOf(void* block) {
    return block == nullptr ? nullptr : static_cast<BlockHeader*>(block) - 1;
  }
  static void* Reallocate(void* block, size_t size, void* user) {
    const size_t before = block == nullptr ? 0 : HeaderOf(block)->bytes;
    auto* const header = static_cast<BlockHeader*>(std::realloc(HeaderOf(block), sizeof(BlockHeader) + size));
    if (header == nullptr) return nullptr;
    header->bytes = sizeof(BlockHeader) + size;
    Of(user).library_bytes_ += header->bytes - before;
    return header + 1;
  }
  static void* Allocate(size_t size, void* user) { return Reallocate(nullptr, size, user); }
  static void* AllocateZeroed(size_t count, size_t size, void* user) {
    void* const block = Allocate(count * size, user);
    return block == nullptr ? nullptr : std::memset(block, 0, count * size);
  }
  static void Free(void* block, void* user) {
    if (block != nullptr) Of(user).library_bytes_ -= HeaderOf(block)->bytes;
    std::free(HeaderOf(block));
  }

  static int OnBeginHeaders(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Of(user).within_headers_ = true;
    Of(user).charge_.Set(Of(user).GrownBytes());
    Of(user).headers_begin_bytes_ = Of(user).holder_->held(runtime::Account::kRequests);
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    Http2Session& self = Of(user);
    // nghttp2 accepts streams until the final GOAWAY has left its queue, and then closes those that it does not cover.
    if (frame->hd.stream_id > self.last_stream_id_) return 0;
    auto call = std::make_shared<Http2Call>(self, frame->hd.stream_id);
    nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, call.get());
    self.calls_.emplace_hint(self.calls_.end(), frame->hd.stream_id, std::move(call));
    return 0;
  }

  static int OnHeader(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void*) {
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    if (Http2Call* call = Find(session, frame->hd.stream_id)) {
      call->OnHeader({reinterpret_cast<const char*>(name), name_size},
                     {reinterpret_cast<const char*>(value), value_size});
    }
    return 0;
  }

  static int OnData(nghttp2_session* session, uint8_t, int32_t id, const uint8_t* data, size_t size, void*) {
    nghttp2_session_consume_connection(session, size);
    if (Http2Call* call = Find(session, id)) call->OnData({reinterpret_cast<const char*>(data), size});
    return 0;
  }

  // The first probe is the first SETTINGS frame.
  static bool IsProbeAnswer(const nghttp2_frame& frame, const Http2Session& self) {
    if ((frame.hd.flags & NGHTTP2_FLAG_ACK) == 0 || !self.probed_micros_.has_value()) return false;
    if (!self.round_trip_micros_.has_value()) return frame.hd.type == NGHTTP2_SETTINGS;
    return frame.hd.type == NGHTTP2_PING && std::ranges::equal(frame.ping.opaque_data, kProbePing);
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Of(user).within_headers_ = false;
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
        Of(user).shutdown_timer_.is_set() && std::ranges::equal(frame->ping.opaque_data, kShutdownPing)) {
      Of(user).NameLastStream();
    }
    if (IsProbeAnswer(*frame, Of(user))) Of(user).OnProbeAnswered();
    if (frame->hd.type == NGHTTP2_RST_STREAM) Of(user).seat_.OnLost();
    Http2Call* call = frame->hd.stream_id != 0 ? Find(session, frame->hd.stream_id) : nullptr;
    if (call == nullptr) return 0;
    if (frame->hd.type == NGHTTP2_WINDOW_UPDATE) call->OnWindowUpdate();
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    if (frame->hd.type == NGHTTP2_DATA && frame->data.padlen > 0) call->OnPadding(frame->data.padlen);
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) call->OnHeaders();
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) call->OnHalfClosed();
    return 0;
  }

  static int BeforeFrameSent(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    Of(user).is_sending_settings_ = frame->hd.type == NGHTTP2_SETTINGS;
    return 0;
  }

  // The answer is complete and the client has more to say: nobody would listen. [RFC 9113, 8.1]
  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type == NGHTTP2_RST_STREAM && frame->rst_stream.error_code == NGHTTP2_REFUSED_STREAM)
      Of(user).service_.counters.Count({RpcCode::kResourceExhausted, "the connection has too many open calls"});
    // The ping is queued only now, because nghttp2 would send it ahead of a queued GOAWAY.
    if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.last_stream_id == INT32_MAX) {
      nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE, kShutdownPing.data());
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    const Http2Call* call = Find(session, frame->hd.stream_id);
    if (call != nullptr && !call->half_closed()) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, int32_t id, uint32_t, void* user) {
    Http2Session& self = Of(user);
    auto node = self.calls_.extract(id);
    if (node.empty()) return 0;
    self.awaiting_memory_.erase(id);
    node.mapped()->OnClosed();
    self.closed_.push_back(std::move(node.mapped()));
    self.WantSend();
    return 0;
  }

  static ssize_t Read(nghttp2_session* session, int32_t, uint8_t* out, size_t size, uint32_t* flags,
                      nghttp2_data_source* source, void* user) {
    auto& call = *static_cast<Http2Call*>(source->ptr);
    bool last = false;
    const auto count = call.Read(reinterpret_cast<char*>(out), size, &last);
    if (!count.has_value()) return NGHTTP2_ERR_DEFERRED;
    if (!last) {
      if (!call.has_unsent()) Of(user).progressed_.push_back(call.shared_from_this());
      return static_cast<ssize_t>(*count);
    }
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (call.is_page()) return static_cast<ssize_t>(*count);
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    const std::string text = PercentEncode(call.status().text);
    const std::array<nghttp2_nv, 2> trailer = {CodeHeader(call.status()), Varying("grpc-message", text)};
    nghttp2_submit_trailer(session, call.id(), trailer.data(), call.status().text.empty() ? 1 : 2);
    return static_cast<ssize_t>(*count);
  }

  static Http2Call* Find(nghttp2_session* session, int32_t id) {
    return static_cast<Http2Call*>(nghttp2_session_get_stream_user_data(session, id));
  }

  // Made once, as the table: they are the same for all sessions.
  static const nghttp2_option* Options() {
    static const nghttp2_option* const options = [] {
      nghttp2_option* made = nullptr;
      LOCKSTEP_CHECK(nghttp2_option_new(&made) == 0);
      // Go's clients name a server by its whole URL, which is no :authority by the letter. What headers mean is judged
      // in Http2Call.
      nghttp2_option_set_no_http_messaging(made, 1);
      nghttp2_option_set_no_auto_window_update(made, 1);
      nghttp2_option_set_no_closed_streams(made, 1);
      // At its limit on cancellations, nghttp2 queues a GOAWAY and still delivers later streams, which would run and
      // count as refused. The limit is not needed, because cancelled requests stay charged to the MemoryBudget.
      nghttp2_option_set_stream_reset_rate_limit(made, UINT32_MAX, UINT32_MAX);
      // nghttp2 also ends a connection on which data keeps arriving for calls that have ended early.
      if (nghttp2_option_set_glitch_rate_limit != nullptr)
        nghttp2_option_set_glitch_rate_limit(made, UINT32_MAX, UINT32_MAX);
      return made;
    }();
    return options;
  }

  static const nghttp2_session_callbacks* Table() {
    static const nghttp2_session_callbacks* const table = [] {
      nghttp2_session_callbacks* made = nullptr;
      LOCKSTEP_CHECK(nghttp2_session_callbacks_new(&made) == 0);
      nghttp2_session_callbacks_set_on_begin_headers_callback(made, OnBeginHeaders);
      nghttp2_session_callbacks_set_on_header_callback(made, OnHeader);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(made, OnData);
      nghttp2_session_callbacks_set_on_frame_recv_callback(made, OnFrame);
      nghttp2_session_callbacks_set_before_frame_send_callback(made, BeforeFrameSent);
      nghttp2_session_callbacks_set_on_frame_send_callback(made, OnFrameSent);
      nghttp2_session_callbacks_set_on_stream_close_callback(made, OnStreamClosed);
      return made;
    }();
    return table;
  }
};

Http2Session::Http2Session(HttpService& service, std::shared_ptr<runtime::MemoryHolder> holder,
                           runtime::ConnectionTurns& turns, std::string peer_address, std::string peer_name,
                           runtime::PortKind port, std::function<void()> wants_send)
    : service_(service),
      holder_(std::move(holder)),
      turns_(turns),
      seat_(turns, [this](std::optional<size_t> window) { SetWindow(window); }),
      stream_window_bytes_(StreamWindowBytes(holder_->budget())),
      calls_that_fit_(CallsThatFit(holder_->budget())),
      peer_address_(std::move(peer_address)),
      peer_name_(std::move(peer_name)),
      port_(port),
      wants_send_(std::move(wants_send)),
      state_charge_(holder_, runtime::Account::kConnections),
      charge_(holder_, runtime::Account::kRequests),
      probed_micros_(service.clock.ReadMonotonic().micros),
      deadline_timer_(service.scheduler),
      page_turn_timer_(service.scheduler),
      shutdown_timer_(service.scheduler) {
  nghttp2_mem memory{this, Callbacks::Allocate, Callbacks::Free, Callbacks::AllocateZeroed, Callbacks::Reallocate};
  LOCKSTEP_CHECK(nghttp2_session_server_new3(&session_, Callbacks::Table(), this, Callbacks::Options(), &memory) == 0);
  initial_bytes_ = library_bytes_;
  state_charge_.Set(sizeof(Http2Session) + initial_bytes_);
  // Streams cost less without the old priorities.
  const std::array<nghttp2_settings_entry, 4> settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, service.options.calls_max},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, 64 << 10}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  WantSend();
}

Http2Session::~Http2Session() {
  if (uploads_ != nullptr) uploads_->Close();
  const auto calls = std::move(calls_);
  for (const auto& [id, call] : calls) {
    call->OnClosed();
    call->Release();
  }
  for (const auto& call : closed_) call->Release();
  nghttp2_session_del(session_);
}

absl::Status Http2Session::Receive(std::string_view bytes) {
  const int64_t begin_micros = service_.clock.ReadMonotonic().micros;
  const ssize_t taken = nghttp2_session_mem_recv(session_, Bytes(bytes), bytes.size());
  if (const size_t calls = std::exchange(calls_received_, 0); calls > 0) {
    const int64_t now = service_.clock.ReadMonotonic().micros;
    turns_.OnReceived(now - begin_micros + static_cast<int64_t>(calls) * service_.options.call_micros);
    if (now - counted_since_micros_ > kBusyMicros) {
      counted_since_micros_ = now;
      counted_calls_ = 0;
    }
    const size_t counted_before = std::exchange(counted_calls_, counted_calls_ + calls);
    if (counted_before < kBusyCalls && counted_calls_ >= kBusyCalls && !probed_micros_.has_value() &&
        now >= next_probe_micros_) {
      probed_micros_ = now;
      nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, kProbePing.data());
    }
  }
  charge_.Set(GrownBytes());
  WantSend();
  // A call can be refused once its headers are complete. Until then only closing the connection frees their memory.
  if (within_headers_ &&
      holder_->held(runtime::Account::kRequests) > headers_begin_bytes_ + runtime::MemoryBudget::kAllowanceBytes &&
      !charge_.Admits(0)) {
    nghttp2_session_terminate_session(session_, NGHTTP2_ENHANCE_YOUR_CALM);
    return absl::ResourceExhaustedError(kRequestRefused);
  }
  if (taken >= 0) return absl::OkStatus();
  nghttp2_session_terminate_session(session_, NGHTTP2_PROTOCOL_ERROR);
  return absl::InvalidArgumentError(absl::StrCat("HTTP/2: ", nghttp2_strerror(static_cast<int>(taken))));
}

void Http2Session::Produce(size_t bytes_max, std::string& out) {
  asked_ = false;
  if (std::exchange(must_tell_window_, false)) {
    const nghttp2_settings_entry limit{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, service_.options.calls_max};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &limit, 1);
  }
  while (out.size() < bytes_max) {
    const uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &data);
    if (size <= 0) break;
    out.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
    if (std::exchange(is_sending_settings_, false)) TightenSettings(std::span(out).last(static_cast<size_t>(size)));
  }
  charge_.Set(GrownBytes());
  for (const auto& call : std::exchange(progressed_, {})) call->OnProgress();
  for (const auto& call : std::exchange(closed_, {})) call->Release();
}

void Http2Session::TightenSettings(std::span<char> frame) const {
  constexpr size_t kFrameHeaderBytes = 9;
  constexpr size_t kEntryBytes = 6;
  for (size_t at = kFrameHeaderBytes; at + kEntryBytes <= frame.size(); at += kEntryBytes) {
    const std::string_view entry(&frame[at], kEntryBytes);
    size_t value = LoadBig<uint32_t>(entry.substr(2));
    const auto id = LoadBig<uint16_t>(entry);
    if (id == NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) value = static_cast<size_t>(stream_window_bytes_);
    if (id == NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS) {
      const size_t calls = std::min(window_.value_or(SIZE_MAX), calls_that_fit_);
      value = std::min(value, static_cast<size_t>(lasting_) + calls);
    }
    for (size_t i = 0; i < 4; ++i) frame[at + kEntryBytes - 1 - i] = static_cast<char>(value >> (8 * i));
  }
}

void Http2Session::SetWindow(std::optional<size_t> window) {
  window_ = window;
  must_tell_window_ = true;
  WantSend();
}

void Http2Session::CountLasting(int count) {
  lasting_ += count;
  const size_t step = calls_that_fit_ / 2 + 1;
  if (window_.has_value() || (count > 0 && static_cast<size_t>(lasting_) % step == 0)) SetWindow(window_);
}

void Http2Session::OnCall(int64_t now_micros, std::optional<int64_t> timeout_micros) {
  ++calls_received_;
  int64_t lag = now_micros < lags_until_micros_ ? lag_micros_ : 0;
  if (probed_micros_.has_value() && round_trip_micros_.has_value()) {
    lag = std::max(lag, now_micros - *probed_micros_ - *round_trip_micros_);
  }
  seat_.OnCall(std::clamp<int64_t>(timeout_micros.value_or(kUsualTimeoutMicros), 1, kUsualTimeoutMicros), lag);
}

void Http2Session::OnProbeAnswered() {
  const int64_t now = service_.clock.ReadMonotonic().micros;
  const int64_t micros = now - *std::exchange(probed_micros_, std::nullopt);
  const bool is_ping = round_trip_micros_.has_value();
  round_trip_micros_ = std::min(round_trip_micros_.value_or(micros), micros);
  seat_.SetRoundTrip(*round_trip_micros_);
  lag_micros_ = micros - *round_trip_micros_;
  lags_until_micros_ = now + lag_micros_;
  if (is_ping && lag_micros_ < kProbePauseMicros / 4) next_probe_micros_ = now + kProbePauseMicros;
}

void Http2Session::OpenWindow(Http2Call& call, int64_t bytes) {
  nghttp2_submit_window_update(session_, NGHTTP2_FLAG_NONE, call.id(), static_cast<int32_t>(bytes));
  WantSend();
}

bool Http2Session::TakePageTurn(Http2Call& call) {
  if (pages_in_turn_ == kPagesPerTurn) {
    waiting_pages_.push_back(call.id());
    return false;
  }
  if (pages_in_turn_++ == 0) page_turn_timer_.Set(0, [this] { EndPageTurn(); });
  return true;
}

void Http2Session::EndPageTurn() {
  pages_in_turn_ = 0;
  while (pages_in_turn_ < kPagesPerTurn && !waiting_pages_.empty()) {
    const auto call = calls_.find(waiting_pages_.front());
    waiting_pages_.pop_front();
    if (call != calls_.end()) call->second->OnRoom();
  }
}

bool Http2Session::HasCallThatAwaitsMemory() const {
  const auto waits = std::ranges::find_if(awaiting_memory_, [this](int32_t id) {
    const auto call = calls_.find(id);
    return call != calls_.end() && call->second->awaits_memory();
  });
  awaiting_memory_.erase(awaiting_memory_.begin(), waits);
  return !awaiting_memory_.empty();
}

// A flood stays in the socket while the connection can go on without further input. That is so if the services have
// some of its calls, or if one waits for memory. Before the client knows its window, the latter can still send data.
bool Http2Session::wants_read() const {
  const runtime::MemoryBudget& memory = holder_->budget();
  const bool is_nearly_full = memory.room(runtime::Account::kRequests) < memory.scale(runtime::Account::kRequests) / 4;
  const bool is_flooding = (delivered_ > 0 && holder_->is_congested(runtime::Account::kRequests)) ||
                           (is_nearly_full && HasCallThatAwaitsMemory());
  const bool needs_input =
      holder_->is_receiving() || holder_->is_congested(runtime::Account::kResponses) ||
      holder_->held_by_streams(runtime::Account::kResponses) > runtime::MemoryBudget::kAllowanceBytes;
  return (needs_input || !is_flooding) && nghttp2_session_get_outbound_queue_size(session_) < kQueuedFramesMax;
}

bool Http2Session::done() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

void Http2Session::Shutdown() {
  if (std::exchange(is_shutting_down_, true)) return;
  nghttp2_submit_shutdown_notice(session_);
  shutdown_timer_.Set(kShutdownPingMicros, [this] { NameLastStream(); });
  WantSend();
}

void Http2Session::NameLastStream() {
  shutdown_timer_.Stop();
  last_stream_id_ = nghttp2_session_get_last_proc_stream_id(session_);
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, last_stream_id_, NGHTTP2_NO_ERROR, nullptr, 0);
  WantSend();
}

void Http2Session::DiscardOutput() {
  for (const auto& [id, call] : calls_) call->DiscardOutput();
}

void Http2Session::SendPing() {
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  WantSend();
}

void Http2Session::SendHeaders(Http2Call& call) {
  const std::array<nghttp2_nv, 2> headers = {kOk, kGrpc};
  nghttp2_data_provider body{{.ptr = &call}, Callbacks::Read};
  nghttp2_submit_response(session_, call.id(), headers.data(), headers.size(), &body);
  WantSend();
}

void Http2Session::SendStatusOnly(Http2Call& call) {
  const std::string text = PercentEncode(call.status().text);
  const std::array<nghttp2_nv, 4> headers = {kOk, kGrpc, CodeHeader(call.status()), Varying("grpc-message", text)};
  nghttp2_submit_response(session_, call.id(), headers.data(), text.empty() ? 3 : 4, nullptr);
  WantSend();
}

void Http2Session::SendPageHeaders(Http2Call& call, const HttpResponse& response, size_t body_bytes) {
  const std::string status = std::to_string(response.status);
  const std::string length = std::to_string(body_bytes);
  std::vector<nghttp2_nv> headers = {Varying(":status", status), Varying("content-type", response.content_type)};
  // Not known of a body that comes in pieces.
  if (!response.more) headers.push_back(Varying("content-length", length));
  if (!call.allowed_origin().empty()) {
    headers.push_back(Varying(kAllowOrigin, call.allowed_origin()));
    for (const auto& [name, value] : kAllowMore) headers.push_back(Fixed(name, value));
  }
  nghttp2_data_provider body{{.ptr = &call}, Callbacks::Read};
  const bool has_body = call.has_unsent() || response.more;
  nghttp2_submit_response(session_, call.id(), headers.data(), headers.size(), has_body ? &body : nullptr);
  WantSend();
}

void Http2Session::Resume(Http2Call& call) {
  nghttp2_session_resume_data(session_, call.id());
  WantSend();
}

// gRPC's clients resume a watch after this code, and do not repeat a write unasked.
void Http2Session::Reset(Http2Call& call) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.id(), NGHTTP2_INTERNAL_ERROR);
  WantSend();
}

size_t Http2Session::SendWindow(const Http2Call& call) const {
  return static_cast<size_t>(std::max(0, nghttp2_session_get_stream_remote_window_size(session_, call.id())));
}

const std::shared_ptr<runtime::MemoryHolder>& Http2Session::uploads() {
  if (uploads_ != nullptr && !uploads_->is_evicted()) return uploads_;
  return uploads_ = std::make_shared<runtime::MemoryHolder>(holder_, [this] {
           for (const auto& [id, call] : calls_) call->RefuseUpload();
         });
}

void Http2Session::Interleave(Http2Call& call) {
  const nghttp2_extpri in_turns{NGHTTP2_EXTPRI_DEFAULT_URGENCY, /*inc=*/1};
  nghttp2_session_change_extpri_stream_priority(session_, call.id(), &in_turns, /*ignore_client_signal=*/1);
}

void Http2Session::WatchDeadline(int64_t micros) {
  if (deadline_timer_.is_set() && next_check_micros_ - kDeadlineStepMicros <= micros) return;
  const int64_t now = service_.clock.ReadMonotonic().micros;
  const int64_t delay = std::clamp(micros - now, kDeadlineStepMicros, kDeadlineWaitMicrosMax);
  if (deadline_timer_.is_set() && next_check_micros_ <= now + delay) return;
  next_check_micros_ = now + delay;
  deadline_timer_.Set(delay, [this] { CheckDeadlines(); });
}

void Http2Session::CheckDeadlines() {
  const int64_t now = service_.clock.ReadMonotonic().micros;
  for (const auto& [id, call] : calls_) {
    call->OnTime(now);
    if (call->has_deadline() && !call->ended()) WatchDeadline(call->deadline_micros());
  }
}

void Http2Session::WantSend() {
  if (asked_) return;
  asked_ = true;
  wants_send_();
}

}  // namespace lockstep::server
