#include "sim/process/process_network.h"

#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

using runtime::Connection;

class MutingConnection final : public Connection {
 public:
  // The peer's address is in `peers` for as long as the connection exists.
  MutingConnection(std::unique_ptr<Connection> below, const bool& is_muted, std::multiset<std::string>& peers)
      : below_(std::move(below)), is_muted_(is_muted), peers_(peers), peer_(peers.insert(below_->peer_address())) {}
  ~MutingConnection() override { peers_.erase(peer_); }

  void SetHandler(runtime::ConnectionHandler& handler) override { below_->SetHandler(handler); }
  void Write(std::vector<runtime::SharedBytes> parts) override {
    if (!is_muted_) below_->Write(std::move(parts));
  }
  size_t unsent_bytes() const override { return below_->unsent_bytes(); }
  void SetReadPaused(bool paused) override { below_->SetReadPaused(paused); }
  std::string peer_name() const override { return below_->peer_name(); }
  absl::Status CheckHost(const std::string& address) const override { return below_->CheckHost(address); }
  std::string peer_address() const override { return *peer_; }

 private:
  const std::unique_ptr<Connection> below_;
  const bool& is_muted_;
  std::multiset<std::string>& peers_;
  const std::multiset<std::string>::iterator peer_;
};

}  // namespace

class ProcessNetwork::Handle final : public runtime::Network {
 public:
  explicit Handle(ProcessNetwork& owner) : owner_(owner) {}

  std::unique_ptr<Connection> Connect(const std::string& address, runtime::ConnectionHandler& handler) override {
    return std::make_unique<MutingConnection>(owner_.host_->Connect(address, handler), owner_.is_dead_, owner_.peers_);
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override {
    owner_.listeners_[address] = accept;
    return owner_.host_->Listen(
        address, [&owner = owner_, accept = std::move(accept)](std::unique_ptr<Connection> connection) {
          accept(std::make_unique<MutingConnection>(std::move(connection), owner.is_dead_, owner.peers_));
        });
  }

 private:
  ProcessNetwork& owner_;
};

ProcessNetwork::ProcessNetwork(runtime::MemoryNetwork& network, runtime::Scheduler& scheduler, std::string name,
                               const bool& is_dead)
    : host_(std::make_unique<runtime::MemoryHost>(network, scheduler, std::move(name))), is_dead_(is_dead) {}

std::unique_ptr<runtime::Network> ProcessNetwork::Open() { return std::make_unique<Handle>(*this); }

void ProcessNetwork::Inject(const std::string& address, std::unique_ptr<Connection> connection) {
  listeners_.at(address)(std::move(connection));
}

}  // namespace lockstep::sim
