#include "server/embed/loop.h"

#include <utility>

#include "runtime/posix/event_loop.h"
#include "runtime/posix/tcp_network.h"
#include "server/embed/simulator.h"

namespace lockstep::kv::internal {
namespace {

class RealLoop final : public Loop {
 public:
  runtime::Clock& clock() override { return loop_; }
  runtime::Scheduler& scheduler() override { return loop_; }
  std::unique_ptr<runtime::Network> OpenNetwork(std::shared_ptr<runtime::TlsContext> tls) override {
    return std::make_unique<runtime::TcpNetwork>(loop_, std::move(tls));
  }
  std::unique_ptr<runtime::Network> OpenPatientNetwork() override {
    runtime::TcpOptions options;
    options.unacknowledged_seconds = 0;
    return std::make_unique<runtime::TcpNetwork>(loop_, nullptr, options);
  }
  runtime::EventLoop* real() override { return &loop_; }
  void Post(runtime::Task task) override { loop_.Post(std::move(task)); }
  void Run() override { loop_.Run(); }
  void Stop() override { loop_.Stop(); }

 private:
  runtime::EventLoop loop_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Loop>> Loop::Create() {
  if (Simulator* const simulator = Simulator::Current()) return simulator->MakeLoop();
  std::unique_ptr<Loop> loop = std::make_unique<RealLoop>();
  if (!loop->real()->status().ok()) return loop->real()->status();
  return loop;
}

}  // namespace lockstep::kv::internal
