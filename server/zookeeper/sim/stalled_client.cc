#include "server/zookeeper/sim/stalled_client.h"

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/request.h"
#include "server/zookeeper/sim/tree_comparison.h"
#include "server/zookeeper/sim/wire.h"

namespace lockstep::sim::zk {
namespace {

constexpr size_t kRequestsPerRound = 256;
constexpr int64_t kRoundMicros = 2'000;
constexpr int kRounds = 150;

class StalledConnection final : public runtime::Connection {
 public:
  StalledConnection(Context& context, uint32_t server, runtime::Scheduler& scheduler)
      : context_(context),
        server_(server),
        address_(context.NewAddress(0) + ":1"),
        input_(ConnectFrame({})),
        timer_(scheduler) {
    std::string body;
    znodes::EncodeRequest({{.op = znodes::OpCode::kGetData, .path = kConfigPath}}, body);
    request_ = RequestFrame(1, znodes::OpCode::kGetData, body);
    timer_.Set(0, [this] { RunRound(); });
  }

  void SetHandler(runtime::ConnectionHandler& handler) override { handler_ = &handler; }
  void Write(std::vector<runtime::SharedBytes> parts) override {
    for (const runtime::SharedBytes& part : parts) response_bytes_ += part.size();
  }
  size_t unsent_bytes() const override { return response_bytes_; }
  void SetReadPaused(bool paused) override { is_paused_ = paused; }
  std::string peer_name() const override { return ""; }
  std::string peer_address() const override { return address_; }

 private:
  // Runs one round of requests. A call to `handler_` may destroy this object, so that call must come last.
  void RunRound() {
    if (handler_ == nullptr) return;
    if (response_bytes_ > context_.options.buffer_bytes_max) {
      return context_.world.Fail(
          "BuffersBounded", {server_, 0},
          absl::StrCat("the member holds more than its budget of ", context_.options.buffer_bytes_max,
                       " bytes for one ZooKeeper client that does not read"));
    }
    if (++rounds_ == kRounds) {
      if (is_paused_ && response_bytes_ > kRequestsPerRound) context_.Reach(Goal::kStalledClientStopped);
      return handler_->OnClosed(absl::UnavailableError("the client has gone"));
    }
    timer_.Set(kRoundMicros, [this] { RunRound(); });
    if (is_paused_) return;
    while (input_.size() < kRequestsPerRound * request_.size()) input_ += request_;
    const std::span<char> space = handler_->SpaceForBytes();
    const size_t count = input_.copy(space.data(), space.size());
    input_.erase(0, count);
    handler_->OnBytes(count);
  }

  Context& context_;
  const uint32_t server_;
  const std::string address_;
  std::string request_;
  std::string input_;  // The server has not read these bytes yet.
  runtime::ConnectionHandler* handler_ = nullptr;
  bool is_paused_ = false;
  int rounds_ = 0;
  size_t response_bytes_ = 0;
  runtime::Timer timer_;
};

}  // namespace

std::unique_ptr<runtime::Connection> StartStalledClient(Context& context, uint32_t server,
                                                        runtime::Scheduler& scheduler) {
  return std::make_unique<StalledConnection>(context, server, scheduler);
}

}  // namespace lockstep::sim::zk
