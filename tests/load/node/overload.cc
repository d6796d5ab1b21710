// Measures the goodput of an embedded node that is offered more commands than it can commit.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "core/check.h"
#include "runtime/machine/map_machine.h"
#include "runtime/node/node_thread.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {
namespace {

using namespace std::chrono_literals;
using runtime::NodeThread;
using Clock = std::chrono::steady_clock;

constexpr double kSeconds = 4;
constexpr uint32_t kNodes = 3;
constexpr uint64_t kPeakWindow = 1000;

double SecondsSince(Clock::time_point start) { return std::chrono::duration<double>(Clock::now() - start).count(); }

// Offers `rate` commands per second, with at most `window` in flight. Returns the successes per second.
double Offer(NodeThread& node, double rate, uint64_t window) {
  const std::string command = "key=" + std::string(252, 'v');
  std::atomic<uint64_t> open = 0;
  std::atomic<uint64_t> succeeded = 0;
  const auto done = [&](const runtime::Answer& answer) {
    if (answer.ok()) ++succeeded;
    --open;
  };
  const Clock::time_point start = Clock::now();
  uint64_t offered = 0;
  while (SecondsSince(start) < kSeconds) {
    const uint64_t due = std::min(offered + kPeakWindow, static_cast<uint64_t>(SecondsSince(start) * rate));
    const bool is_behind = due == offered + kPeakWindow && open < window;
    for (; offered < due && open < window; ++offered) {
      ++open;
      if (!node.Propose(command, done, 1s).ok()) --open;
    }
    if (!is_behind) std::this_thread::sleep_for(200us);
  }
  while (open > 0) std::this_thread::sleep_for(1ms);
  const double goodput = static_cast<double>(succeeded) / SecondsSince(start);
  std::printf("offered %.0f/s, succeeded %.0f/s\n", static_cast<double>(offered) / kSeconds, goodput);
  return goodput;
}

void MeasureOverload(NodeThread& node, int times) {
  const double peak = Offer(node, 1e9, kPeakWindow);
  const Term term = node.status().term;
  std::vector<double> latencies;
  int failed = 0;
  std::thread quiet([&] {
    for (const Clock::time_point start = Clock::now(); SecondsSince(start) < kSeconds;
         std::this_thread::sleep_for(10ms)) {
      const Clock::time_point sent = Clock::now();
      if (!node.Propose("quiet=1", 1s).ok()) ++failed;
      latencies.push_back(SecondsSince(sent));
    }
  });
  const double goodput = Offer(node, times * peak, UINT64_MAX);
  quiet.join();
  std::ranges::sort(latencies);
  std::printf("%2d x: goodput / peak %.2f | quiet client: p99 %.0f ms, failed %d of %zu | elections %d\n", times,
              goodput / peak, 1000 * latencies[latencies.size() * 99 / 100], failed, latencies.size(),
              static_cast<int>(node.status().term - term));
}

void Run() {
  runtime::NodeOptions options;
  options.driver.machine_thread = false;
  options.driver.apply_commands_max = 1024;
  options.state_check_micros = 0;
  options.log = nullptr;
  options.cluster = 1;
  Configuration founders;
  for (uint32_t number = 1; number <= kNodes; ++number) {
    founders.voters.insert({number, 0});
    options.addresses[{number, 0}] = NewAddress();
  }
  options.founding = founders;
  std::array<runtime::MapMachine, kNodes> machines;
  std::vector<std::unique_ptr<NodeThread>> nodes;
  for (const auto& [id, address] : options.addresses) {
    options.id = id;
    options.listen_address = address;
    options.directory = NewDirectory();
    nodes.push_back(NodeThread::Start(options, machines[id.number - 1], nullptr).value());
  }
  for (const int times : {3, 10}) {
    LOCKSTEP_CHECK(nodes.front()->WaitUntilReady(60s).ok());
    MeasureOverload(*nodes.at(nodes.front()->status().leader.number - 1), times);
  }
}

}  // namespace
}  // namespace lockstep::tests

int main() { lockstep::tests::Run(); }
