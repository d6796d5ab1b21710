#include "server/http/http_server.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {
namespace {

// One read takes at most this much from a client, so that a flooding one soon yields to the others and to Raft.
constexpr size_t kSpaceBytes = 4 << 10;
constexpr int64_t kSendMicrosMax = 2'000;

std::shared_ptr<runtime::MemoryBudget> BudgetOf(const HttpService& service) {
  const HttpOptions& options = service.options;
  if (options.memory != nullptr) return options.memory;
  return std::make_shared<runtime::MemoryBudget>(
      service.scheduler, runtime::MemoryLimits::ForBuffers(options.buffer_bytes_max, options.oversize_bytes_max));
}

}  // namespace

HttpServer::HttpServer(HttpService& service, std::function<void(const absl::Status&)> trouble)
    : service_(service),
      trouble_(std::move(trouble)),
      memory_(BudgetOf(service)),
      turns_(service.clock, service.scheduler),
      space_(kSpaceBytes),
      send_timer_(service.scheduler),
      keepalive_timer_(service.scheduler) {
  KeepAlive();
}

HttpServer::~HttpServer() {
  lifetime_.End();
  // A call that ends may make another connection ask to send, which needs the members that follow.
  std::exchange(connections_, {});
}

absl::StatusOr<std::string> HttpServer::Listen(runtime::Network& network, const std::string& address, bool encrypted) {
  // Only the listener knows what a name in `address` stands for.
  auto listener =
      network.Listen(address, [this, encrypted, at = listeners_.size()](std::unique_ptr<runtime::Connection> made) {
        if (!shutdown_) Accept(std::move(made), runtime::PortKindOf(listeners_[at]->address(), encrypted));
      });
  if (!listener.ok()) return listener.status();
  listeners_.push_back(*std::move(listener));
  return listeners_.back()->address();
}

void HttpServer::Accept(std::unique_ptr<runtime::Connection> connection, runtime::PortKind port) {
  if (shutdown_) return;
  MakeRoomForConnection();
  const uint64_t number = next_number_++;
  connections_[number] = std::make_unique<HttpConnection>(
      service_, memory_, turns_, std::move(connection), port, space_, [this, number] { SendSoon(number); },
      [this, number](const absl::Status& why) {
        if (!why.ok() && trouble_) trouble_(why);
        // This is a call of the connection itself: it ends when that has returned.
        service_.scheduler.RunAfter(0, lifetime_.Guard([this, number] { connections_.erase(number); }));
      });
}

void HttpServer::MakeRoomForConnection() {
  const size_t limit = memory_->has_room_for_connection() ? service_.options.connections_max : 0;
  if (connections_.size() < limit) return;
  std::vector<HttpConnection*> open;
  for (const auto& [number, connection] : connections_) {
    if (!connection->is_ended()) open.push_back(connection.get());
  }
  if (open.empty() || open.size() < limit) return;
  const int64_t now = service_.clock.ReadMonotonic().micros;
  const auto less_active = [now](const HttpConnection* a, const HttpConnection* b) {
    return std::pair(a->IsInUse(now), a->heard_micros()) < std::pair(b->IsInUse(now), b->heard_micros());
  };
  // The newest connections, such as that of a health probe, may not have sent their requests yet.
  const auto spared = static_cast<std::ptrdiff_t>(open.size() / 8);
  (*std::min_element(open.begin(), open.end() - spared, less_active))->ForceClose(CloseReason::kNoRoom);
}

// Once what is under way has ended, so that whatever one turn says leaves together.
void HttpServer::SendSoon(uint64_t number) {
  to_send_.push_back(number);
  if (!send_timer_.is_set()) send_timer_.Set(0, [this] { SendSome(); });
}

// Sending also starts the requests that have waited for it, so the rest is left to a later task after a short time.
void HttpServer::SendSome() {
  const int64_t until_micros = service_.clock.ReadMonotonic().micros + kSendMicrosMax;
  for (size_t left = to_send_.size(); left > 0; --left) {
    const auto at = connections_.find(to_send_.front());
    to_send_.pop_front();
    if (at != connections_.end()) at->second->Send();
    if (left > 1 && service_.clock.ReadMonotonic().micros >= until_micros) break;
  }
  if (!to_send_.empty() && !send_timer_.is_set()) send_timer_.Set(0, [this] { SendSome(); });
}

void HttpServer::LeaveIdle(int64_t idle_micros) {
  const int64_t now = service_.clock.ReadMonotonic().micros;
  for (const auto& [number, connection] : connections_) connection->LeaveIdle(now, idle_micros);
}

void HttpServer::Shutdown() {
  shutdown_ = true;
  listeners_.clear();
  for (const auto& [number, connection] : connections_) connection->Shutdown();
}

void HttpServer::KeepAlive() {
  const int64_t now = service_.clock.ReadMonotonic().micros;
  for (const auto& [number, connection] : connections_) connection->KeepAlive(now);
  const HttpOptions& options = service_.options;
  const int64_t step = std::min(options.keepalive_interval_micros, options.keepalive_timeout_micros) / 2;
  keepalive_timer_.Set(std::max<int64_t>(step, 100'000), [this] { KeepAlive(); });
}

}  // namespace lockstep::server
