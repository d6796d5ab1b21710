#include "server/http/shared_port.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <utility>
#include <vector>

#include "runtime/lifetime.h"

namespace lockstep::server {
namespace {

constexpr size_t kTellingBytes = 4;
constexpr int64_t kFirstBytesMicros = 5'000'000;
// Peers and HTTP clients speak at once, so beyond this many silent connections the oldest is closed.
constexpr size_t kWaitingMax = 64;

// A connection of which some bytes have been read already: they come first.
class BegunConnection final : public runtime::Connection, private runtime::ConnectionHandler {
 public:
  BegunConnection(runtime::Scheduler& scheduler, std::unique_ptr<runtime::Connection> below, std::string begun)
      : scheduler_(scheduler), below_(std::move(below)), begun_(std::move(begun)) {}
  ~BegunConnection() override { lifetime_.End(); }

  void SetHandler(runtime::ConnectionHandler& handler) override {
    handler_ = &handler;
    below_->SetHandler(*this);
    scheduler_.RunAfter(0, lifetime_.Guard([this] { HandOverBegun(); }));
  }
  void Write(std::vector<runtime::SharedBytes> parts) override { below_->Write(std::move(parts)); }
  size_t unsent_bytes() const override { return below_->unsent_bytes(); }
  void SetReadPaused(bool paused) override { below_->SetReadPaused(paused); }
  std::string peer_name() const override { return below_->peer_name(); }
  absl::Status CheckHost(const std::string& address) const override { return below_->CheckHost(address); }
  std::string peer_address() const override { return below_->peer_address(); }
  std::string peer_subject() const override { return below_->peer_subject(); }

 private:
  void HandOverBegun() {
    const std::string begun = std::exchange(begun_, {});
    const std::shared_ptr<const bool> alive = lifetime_.alive();
    for (size_t at = 0; at < begun.size();) {
      const std::span<char> space = handler_->SpaceForBytes();
      const size_t count = std::min(space.size(), begun.size() - at);
      std::memcpy(space.data(), begun.data() + at, count);
      at += count;
      handler_->OnBytes(count);
      if (!*alive) return;
    }
  }

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override {
    // Until what came first is handed over, the rest joins it.
    return begun_.empty() ? handler_->SpaceForBytes() : std::span<char>(space_);
  }
  void OnBytes(size_t count) override {
    if (begun_.empty()) return handler_->OnBytes(count);
    begun_.append(space_.data(), count);
  }
  void OnProgress() override { handler_->OnProgress(); }
  void OnClosed(const absl::Status& why) override {
    begun_.clear();
    handler_->OnClosed(why);
  }

  runtime::Scheduler& scheduler_;
  const std::unique_ptr<runtime::Connection> below_;
  runtime::Lifetime lifetime_;
  runtime::ConnectionHandler* handler_ = nullptr;
  std::string begun_;
  std::array<char, 4096> space_{};
};

class SharedPortListener final : public runtime::Listener {
 public:
  SharedPortListener(runtime::Scheduler& scheduler, SharedPortNetwork::ChooseServer choose,
                     runtime::Network::Accept accept)
      : scheduler_(scheduler), choose_(std::move(choose)), accept_(std::move(accept)) {}
  ~SharedPortListener() override { lifetime_.End(); }
  std::string address() const override { return below_->address(); }
  void SetBelow(std::unique_ptr<runtime::Listener> below, bool is_encrypted) {
    below_ = std::move(below);
    port_ = runtime::PortKindOf(below_->address(), is_encrypted);
  }

  void Take(std::unique_ptr<runtime::Connection> connection) {
    if (waiting_.size() >= kWaitingMax) Decide(waiting_.begin()->first);
    const uint64_t number = next_number_++;
    waiting_[number] = std::make_unique<Waiting>(*this, number, std::move(connection));
    scheduler_.RunAfter(kFirstBytesMicros, lifetime_.Guard([this, number] { waiting_.erase(number); }));
  }

 private:
  // A connection of which it is not known yet what it speaks.
  class Waiting final : public runtime::ConnectionHandler {
   public:
    Waiting(SharedPortListener& listener, uint64_t number, std::unique_ptr<runtime::Connection> connection)
        : listener_(listener), number_(number), connection_(std::move(connection)) {
      connection_->SetHandler(*this);
    }
    void OnConnected() override {}
    std::span<char> SpaceForBytes() override { return space_; }
    void OnBytes(size_t count) override {
      begun_.append(space_.data(), count);
      if (begun_.size() >= kTellingBytes) listener_.DecideSoon(number_);
    }
    void OnProgress() override {}
    void OnClosed(const absl::Status&) override { listener_.DecideSoon(number_); }

    std::unique_ptr<runtime::Connection> TakeConnection() { return std::move(connection_); }
    const std::string& begun() const { return begun_; }

   private:
    SharedPortListener& listener_;
    const uint64_t number_;
    std::unique_ptr<runtime::Connection> connection_;
    std::string begun_;
    std::array<char, 4096> space_{};
  };

  // Not within a call of the connection.
  void DecideSoon(uint64_t number) {
    scheduler_.RunAfter(0, lifetime_.Guard([this, number] { Decide(number); }));
  }

  void Decide(uint64_t number) {
    auto node = waiting_.extract(number);
    if (node.empty()) return;
    const std::string begun = node.mapped()->begun();
    if (begun.size() < kTellingBytes) return;
    auto connection = std::make_unique<BegunConnection>(scheduler_, node.mapped()->TakeConnection(), begun);
    const bool is_http = begun.starts_with("GET ") || begun.starts_with("HEAD") || begun.starts_with("PRI ");
    if (is_http) {
      HttpServer& server = choose_(*connection);
      return server.Accept(std::move(connection), port_);
    }
    accept_(std::move(connection));
  }

  runtime::Scheduler& scheduler_;
  const SharedPortNetwork::ChooseServer choose_;
  const runtime::Network::Accept accept_;
  runtime::Lifetime lifetime_;
  std::unique_ptr<runtime::Listener> below_;
  runtime::PortKind port_ = runtime::PortKind::kLoopback;
  std::map<uint64_t, std::unique_ptr<Waiting>> waiting_;
  uint64_t next_number_ = 1;
};

}  // namespace

absl::StatusOr<std::unique_ptr<runtime::Listener>> SharedPortNetwork::Listen(const std::string& address,
                                                                             Accept accept) {
  auto shared = std::make_unique<SharedPortListener>(scheduler_, choose_, std::move(accept));
  auto below = below_.Listen(address, [target = shared.get()](std::unique_ptr<runtime::Connection> connection) {
    target->Take(std::move(connection));
  });
  if (!below.ok()) return below.status();
  shared->SetBelow(*std::move(below), is_encrypted_);
  return shared;
}

}  // namespace lockstep::server
