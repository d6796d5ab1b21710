// Measures the overhead of recording the Raft core's inputs. Three nodes run in this process under load, with recording
// alternately on and off.
//
//   cost [ROUNDS [SECONDS [IN-FLIGHT]]]
//
// It prints commands per second and CPU time per command. Other load on the machine affects the results, and the
// variation between rounds shows how much.
#include <sys/resource.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "runtime/machine/map_machine.h"
#include "runtime/node/node_thread.h"

namespace lockstep::tests {
namespace {

using runtime::Answer;

constexpr size_t kNodes = 3;
constexpr size_t kCommandBytes = 256;

double ProcessorSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) { return static_cast<double>(time.tv_sec) + 1e-6 * time.tv_usec; };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

struct Result {
  double rate = 0;    // The rate is in commands per second.
  double micros = 0;  // Holds the CPU time per command, summed over all nodes.
};

// Load keeps `window` proposals in flight, on the leader's thread.
class Load {
 public:
  explicit Load(runtime::NodeThread& leader) : leader_(leader) {}
  Result Run(int window, double seconds) {
    for (int i = 0; i < window; ++i) Propose();
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    const uint64_t done = done_;
    const double used = ProcessorSeconds();
    std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
    const auto count = static_cast<double>(done_ - done);
    const Result result{count / seconds, (ProcessorSeconds() - used) / count * 1e6};
    ending_ = true;
    while (open_ > 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return result;
  }

 private:
  void Propose() {
    ++open_;
    const std::string command = "key" + std::to_string(++sequence_ % 1000) + "=" + std::string(kCommandBytes, 'x');
    const auto asked = leader_.Propose(command, [this](const Answer& answer) {
      if (answer.status.ok()) ++done_;
      if (!ending_) Propose();
      --open_;
    });
    if (!asked.ok()) --open_;
  }

  runtime::NodeThread& leader_;
  std::atomic<uint64_t> done_{0}, sequence_{0};
  std::atomic<int> open_{0};
  std::atomic<bool> ending_{false};
};

Result Measure(const std::string& directory, uint64_t recording_bytes, int window, double seconds) {
  std::filesystem::remove_all(directory);
  const int port = 26000 + std::rand() % 4000;
  std::vector<std::unique_ptr<runtime::MapMachine>> machines;
  std::vector<std::unique_ptr<runtime::NodeThread>> nodes;
  for (uint32_t number = 1; number <= kNodes; ++number) {
    runtime::NodeOptions options;
    options.driver.machine_thread = false;
    options.driver.apply_commands_max = 1024;
    options.state_check_micros = 0;
    options.log = nullptr;
    options.cluster = 42;
    options.id = {number, 0};
    options.directory = directory + "/" + std::to_string(number);
    options.recording_bytes = recording_bytes;
    Configuration founding;
    for (uint32_t other = 1; other <= kNodes; ++other) {
      founding.voters.insert({other, 0});
      options.addresses[{other, 0}] = "127.0.0.1:" + std::to_string(port + static_cast<int>(other));
    }
    options.founding = founding;
    options.listen_address = options.addresses[options.id];
    machines.push_back(std::make_unique<runtime::MapMachine>());
    auto node = runtime::NodeThread::Start(options, *machines.back(), nullptr);
    if (!node.ok()) {
      std::fprintf(stderr, "%s\n", node.status().ToString().c_str());
      std::exit(1);
    }
    nodes.push_back(*std::move(node));
  }
  while (true) {
    for (const auto& node : nodes) {
      if (node->status().role == Role::kLeader) return Load(*node).Run(window, seconds);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

int Main(int rounds, double seconds, int window) {
  std::string parent = std::filesystem::temp_directory_path() / "lockstep-bench-XXXXXX";
  if (mkdtemp(parent.data()) == nullptr) {
    std::perror(parent.c_str());
    return 2;
  }
  const std::string directory = parent + "/nodes";
  Result sum[2];
  for (int round = 0; round < 2 * rounds; ++round) {
    // Recording is off, on, on, off in successive rounds. This order cancels out a gradual change in the host's speed.
    const int on = (round % 4 == 1 || round % 4 == 2) ? 1 : 0;
    const Result result = Measure(directory, on == 1 ? 256 << 20 : 0, window, seconds);
    std::printf("%-17s %8.0f commands/s  %6.2f us of processor time each\n", on == 1 ? "with recording" : "without",
                result.rate, result.micros);
    sum[on].rate += result.rate;
    sum[on].micros += result.micros;
  }
  std::printf("recording costs %.1f %% of commands/s and %.1f %% more processor time\n",
              100 * (1 - sum[1].rate / sum[0].rate), 100 * (sum[1].micros / sum[0].micros - 1));
  std::filesystem::remove_all(parent);
  return 0;
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  return lockstep::tests::Main(argc > 1 ? std::atoi(argv[1]) : 4, argc > 2 ? std::atof(argv[2]) : 5,
                               argc > 3 ? std::atoi(argv[3]) : 1000);
}
