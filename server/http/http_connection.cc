#include "server/http/http_connection.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kPieceBytes = 64 << 10;

}  // namespace

HttpConnection::HttpConnection(HttpService& service, const std::shared_ptr<runtime::MemoryBudget>& memory,
                               runtime::ConnectionTurns& turns, std::unique_ptr<runtime::Connection> connection,
                               runtime::PortKind port, std::span<char> space, std::function<void()> wants_send,
                               std::function<void(const absl::Status&)> ended)
    : service_(service),
      connection_(std::move(connection)),
      port_(port),
      space_(space),
      wants_send_(std::move(wants_send)),
      ended_(std::move(ended)),
      turns_(turns),
      holder_(std::make_shared<runtime::MemoryHolder>(memory, [this] { Evict(); })),
      state_charge_(holder_, runtime::Account::kConnections),
      charge_(holder_, runtime::Account::kResponses),
      heard_micros_(service.clock.ReadMonotonic().micros) {
  ++service_.counters.connections;
  state_charge_.Set(runtime::MemoryBudget::kConnectionBytes +
                    (port == runtime::PortKind::kEncrypted ? runtime::MemoryBudget::kTlsBytes : 0));
  connection_->SetHandler(*this);
}

HttpConnection::~HttpConnection() {
  // Ending the calls must not schedule a Send or an eviction of this object.
  is_ended_ = true;
  holder_->Close();
  --service_.counters.connections;
  http2_.reset();
  http1_.reset();
}

// A call can take 64 times as much memory as it has bytes. Reads therefore shrink with the account's room, so that
// a flood stays in the socket instead of being refused.
std::span<char> HttpConnection::SpaceForBytes() {
  constexpr size_t kGrowth = 64;
  if (http2_ == nullptr || holder_->is_receiving()) return space_;
  const size_t room =
      std::max(holder_->budget().room(runtime::Account::kRequests) / 2, runtime::MemoryBudget::kAllowanceBytes);
  return space_.first(std::min(space_.size(), room / kGrowth));
}

void HttpConnection::OnBytes(size_t count) {
  service_.counters.received_bytes += count;
  heard_micros_ = service_.clock.ReadMonotonic().micros;
  pinged_micros_ = 0;
  if (is_ended_ || !broken_.ok()) return;
  holder_->RecordTransfer(count);
  Receive({space_.data(), count});
  UpdateBackpressure();
}

void HttpConnection::Receive(std::string_view bytes) {
  if (http2_ == nullptr && http1_ == nullptr) {
    beginning_.append(bytes);
    const size_t known = std::min(beginning_.size(), kPreface.size());
    if (kPreface.starts_with(std::string_view(beginning_).substr(0, known))) {
      if (known < kPreface.size()) return;
      http2_ = std::make_unique<Http2Session>(service_, holder_, turns_, "", connection_->peer_name(), port_,
                                              [this] { WantSend(); });
    } else {
      http1_ = std::make_unique<Http1Session>(service_, holder_, port_, [this] { WantSend(); });
    }
    const std::string beginning = std::exchange(beginning_, {});
    return Receive(beginning);
  }
  if (http2_ != nullptr) {
    broken_ = http2_->Receive(bytes);
    if (!broken_.ok()) service_.counters.Count({RpcCode::kFailedPrecondition, std::string(broken_.message())});
  } else {
    http1_->Receive(bytes);
  }
  WantSend();
}

void HttpConnection::WantSend() {
  if (asked_ || is_ended_) return;
  asked_ = true;
  wants_send_();
}

void HttpConnection::Send() {
  asked_ = false;
  if (has_requests()) used_micros_ = service_.clock.ReadMonotonic().micros;
  while (!is_ended_ && connection_->unsent_bytes() < service_.options.unsent_bytes_max) {
    std::string out;
    if (http2_ != nullptr) {
      http2_->Produce(kPieceBytes, out);
    } else if (http1_ != nullptr) {
      http1_->Produce(kPieceBytes, out);
    }
    if (out.empty()) break;
    service_.counters.sent_bytes += out.size();
    holder_->RecordTransfer(out.size());
    std::vector<runtime::SharedBytes> parts;
    parts.emplace_back(std::move(out));
    connection_->Write(std::move(parts));
  }
  is_held_back_ = connection_->unsent_bytes() >= service_.options.unsent_bytes_max;
  UpdateBackpressure();
  if (done() && connection_->unsent_bytes() == 0) End(http1_ != nullptr ? http1_->error() : broken_);
}

void HttpConnection::UpdateBackpressure() {
  const size_t unsent = connection_->unsent_bytes();
  charge_.Set(unsent);
  bool wants_read = http1_ == nullptr || http1_->wants_read();
  if (http2_ != nullptr) {
    // If only HTTP/2 flow control holds responses back, reading must go on: the window updates arrive that way.
    const bool is_blocked = unsent >= service_.options.unsent_bytes_max;
    wants_read = http2_->wants_read() && !(is_blocked && holder_->is_congested(runtime::Account::kResponses));
  }
  connection_->SetReadPaused(!wants_read);
}

void HttpConnection::OnProgress() {
  UpdateBackpressure();
  if (http2_ == nullptr) heard_micros_ = service_.clock.ReadMonotonic().micros;
  // A session of HTTP/2 says by itself when it has something new.
  if (http2_ == nullptr || is_held_back_ || done()) WantSend();
}

bool HttpConnection::done() const {
  if (!broken_.ok()) return true;
  if (http2_ != nullptr) return http2_->done();
  if (http1_ != nullptr) return http1_->done();
  return shutdown_;
}

void HttpConnection::Shutdown() {
  shutdown_ = true;
  if (http2_ != nullptr) http2_->Shutdown();
  if (http1_ != nullptr) http1_->Shutdown();
  WantSend();
}

void HttpConnection::KeepAlive(int64_t now_micros) {
  if (is_ended_) return;
  if (http2_ == nullptr) {
    if (IsIdle(now_micros, service_.options.idle_micros)) End(absl::OkStatus());
    return;
  }
  if (pinged_micros_ != 0 && now_micros - pinged_micros_ >= service_.options.keepalive_timeout_micros) {
    return ForceClose(CloseReason::kSilent);
  }
  if (pinged_micros_ == 0 && now_micros - heard_micros_ >= service_.options.keepalive_interval_micros) {
    pinged_micros_ = now_micros;
    http2_->SendPing();
  }
}

bool HttpConnection::has_requests() const {
  return http2_ != nullptr ? http2_->has_calls() : http1_ != nullptr && http1_->answers();
}

bool HttpConnection::IsInUse(int64_t now_micros) const {
  constexpr int64_t kRecentMicros = 2'000'000;
  return has_requests() || (used_micros_.has_value() && now_micros - *used_micros_ < kRecentMicros);
}

bool HttpConnection::IsIdle(int64_t now_micros, int64_t idle_micros) const {
  return !is_ended_ && !has_requests() && now_micros - heard_micros_ >= idle_micros;
}

void HttpConnection::LeaveIdle(int64_t now_micros, int64_t idle_micros) {
  if (!IsIdle(now_micros, idle_micros)) return;
  if (!shutdown_) CountClose(CloseReason::kDescriptors);
  // HTTP/2 has a word for it, after which the client connects again when it wants something.
  if (http2_ != nullptr && !shutdown_) return Shutdown();
  End(absl::OkStatus());
}

void HttpConnection::Evict() {
  ForceClose(CloseReason::kMemory);
  if (http2_ != nullptr) http2_->DiscardOutput();
  if (http1_ != nullptr) http1_->DiscardOutput();
}

void HttpConnection::ForceClose(CloseReason reason) {
  if (is_ended_) return;
  CountClose(reason);
  End(absl::UnavailableError(std::string(kCloseReasons[static_cast<size_t>(reason)].why)));
}

void HttpConnection::CountClose(CloseReason reason) {
  ++service_.counters.closed[static_cast<size_t>(reason)];
  if (service_.counters.on_forced_close != nullptr) service_.counters.on_forced_close(reason);
}

void HttpConnection::End(const absl::Status& why) {
  if (is_ended_) return;
  is_ended_ = true;
  ended_(why);
}

}  // namespace lockstep::server
