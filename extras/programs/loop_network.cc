#include "extras/programs/loop_network.h"

#include <utility>
#include <vector>

namespace lockstep::sim::app {
namespace {

// The simulated network calls OnProgress in a task of the receiver, while the sender's loop may be waiting in the
// middle of a task. A LoopConnection defers that call.
class LoopConnection final : public runtime::Connection, public runtime::ConnectionHandler {
 public:
  explicit LoopConnection(runtime::Scheduler& loop) : progress_timer_(loop) {}

  void SetBelow(std::unique_ptr<runtime::Connection> below) { below_ = std::move(below); }

  void SetHandler(runtime::ConnectionHandler& handler) override {
    handler_ = &handler;
    if (below_ != nullptr) below_->SetHandler(*this);
  }
  void Write(std::vector<runtime::SharedBytes> parts) override { below_->Write(std::move(parts)); }
  size_t unsent_bytes() const override { return below_->unsent_bytes(); }
  void SetReadPaused(bool paused) override { below_->SetReadPaused(paused); }
  std::string peer_name() const override { return below_->peer_name(); }
  std::string peer_address() const override { return below_->peer_address(); }

  void OnConnected() override { handler_->OnConnected(); }
  std::span<char> SpaceForBytes() override { return handler_->SpaceForBytes(); }
  void OnBytes(size_t count) override { handler_->OnBytes(count); }
  void OnProgress() override {
    if (!progress_timer_.is_set()) progress_timer_.Set(0, [this] { handler_->OnProgress(); });
  }
  void OnClosed(const absl::Status& why) override {
    progress_timer_.Stop();
    handler_->OnClosed(why);
  }
  void OnRefused() override { handler_->OnRefused(); }

 private:
  runtime::ConnectionHandler* handler_ = nullptr;
  runtime::Timer progress_timer_;
  std::unique_ptr<runtime::Connection> below_;
};

}  // namespace

LoopNetwork::LoopNetwork(kv::internal::Simulator& simulator, runtime::Scheduler& loop,
                         std::unique_ptr<runtime::Network> below)
    : simulator_(simulator), loop_(loop), below_(std::move(below)) {}

std::unique_ptr<runtime::Connection> LoopNetwork::Connect(const std::string& address,
                                                          runtime::ConnectionHandler& handler) {
  auto connection = std::make_unique<LoopConnection>(loop_);
  connection->SetHandler(handler);
  connection->SetBelow(below_->Connect(address, *connection));
  return connection;
}

absl::StatusOr<std::unique_ptr<runtime::Listener>> LoopNetwork::Listen(const std::string& address, Accept accept) {
  return below_->Listen(simulator_.ChooseAddress(address),
                        [&loop = loop_, accept = std::move(accept)](std::unique_ptr<runtime::Connection> below) {
                          auto connection = std::make_unique<LoopConnection>(loop);
                          connection->SetBelow(std::move(below));
                          accept(std::move(connection));
                        });
}

}  // namespace lockstep::sim::app
