#include "sim/process/process_network.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep::sim {

using runtime::Connection;

// FaultyConnection falls silent when its process dies, and may break within a write.
class ProcessNetwork::FaultyConnection final : public Connection {
 public:
  // The peer's address is in ProcessNetwork::peers for as long as the connection exists.
  FaultyConnection(ProcessNetwork& owner, std::unique_ptr<Connection> below)
      : owner_(owner), below_(std::move(below)), peer_(owner.peers_.insert(below_->peer_address())) {}
  ~FaultyConnection() override {
    if (break_timer_.is_set() && !owner_.context_.world.over) owner_.context_.wires.Break(*below_);
    owner_.peers_.erase(peer_);
  }

  void SetHandler(runtime::ConnectionHandler& handler) override { below_->SetHandler(handler); }
  void Write(std::vector<runtime::SharedBytes> parts) override {
    if (owner_.is_dead_ || break_timer_.is_set()) return;
    if (owner_.context_.tears_writes && owner_.context_.world.faults_on) MaybeTear(parts);
    below_->Write(std::move(parts));
  }
  size_t unsent_bytes() const override { return below_->unsent_bytes(); }
  void SetReadPaused(bool paused) override { below_->SetReadPaused(paused); }
  std::string peer_name() const override { return below_->peer_name(); }
  absl::Status CheckHost(const std::string& address) const override { return below_->CheckHost(address); }
  std::string peer_address() const override { return *peer_; }

 private:
  // Decides at random whether only a prefix of `parts` arrives before the connection breaks. If so, drops the rest.
  void MaybeTear(std::vector<runtime::SharedBytes>& parts) {
    World& world = owner_.context_.world;
    size_t bytes = 0;
    for (const runtime::SharedBytes& part : parts) bytes += part.size();
    // A long write has more packets to lose.
    const auto eighths = static_cast<uint32_t>(std::min<size_t>(bytes / 128, 8));
    if (!world.Strikes(Fault::kLoss, world.scenario.fault_ppm[Fault::kLoss] / 8 * eighths)) return;
    world.Inject(Fault::kLoss, FaultPhase::kOnce, {owner_.server_, 0});
    size_t left = world.choices.Below(std::max<size_t>(1, bytes >> world.choices.Below(4)));
    for (runtime::SharedBytes& part : parts) {
      part = part.Part(0, std::min(left, part.size()));
      left -= part.size();
    }
    break_timer_.Set(2 * world.scenario.network_delay_max_micros, [this] { owner_.context_.wires.Break(*below_); });
  }

  ProcessNetwork& owner_;
  const std::unique_ptr<Connection> below_;
  const std::multiset<std::string>::iterator peer_;
  runtime::Timer break_timer_{owner_.scheduler_};
};

class ProcessNetwork::Handle final : public runtime::Network {
 public:
  explicit Handle(ProcessNetwork& owner) : owner_(owner) {}

  std::unique_ptr<Connection> Connect(const std::string& address, runtime::ConnectionHandler& handler) override {
    return std::make_unique<FaultyConnection>(owner_, owner_.host_->Connect(address, handler));
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override {
    owner_.listeners_[address] = accept;
    return owner_.host_->Listen(address,
                                [&owner = owner_, accept = std::move(accept)](std::unique_ptr<Connection> connection) {
                                  accept(std::make_unique<FaultyConnection>(owner, std::move(connection)));
                                });
  }

 private:
  ProcessNetwork& owner_;
};

ProcessNetwork::ProcessNetwork(StackContext& context, runtime::Scheduler& scheduler, uint32_t server,
                               const bool& is_dead)
    : context_(context),
      scheduler_(scheduler),
      server_(server),
      host_(std::make_unique<runtime::MemoryHost>(context.wires.network(), scheduler, StackWires::HostName(server))),
      is_dead_(is_dead) {}

void ProcessNetwork::SetName(const std::string& name) {
  host_ =
      std::make_unique<runtime::MemoryHost>(context_.wires.network(), scheduler_, StackWires::HostName(server_) + name);
}

std::unique_ptr<runtime::Network> ProcessNetwork::Open() { return std::make_unique<Handle>(*this); }

void ProcessNetwork::Inject(const std::string& address, std::unique_ptr<Connection> connection) {
  listeners_.at(address)(std::move(connection));
}

}  // namespace lockstep::sim
