// This is a load generator for any server of ZooKeeper's protocol. bench.py uses it.
#include <signal.h>
#include <sys/resource.h>

#include <atomic>
#include <cstdio>
#include <exception>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "tests/load/zookeeper/workloads.h"

namespace lockstep::zookeeper_load {
namespace {

constexpr const char* kUsage = R"(usage: load WORKLOAD --servers=IPV4:PORT,... [OPTION...]

workloads:
  fill      creates the nodes that the next five use
  await     waits until every server returns the last of them
  set       measures setData
  get       measures getData
  sync-get  measures sync followed by getData
  overload  measures setData at a given rate, and the latency of a quiet client
  expire    lets half of the sessions expire at once, and measures the pings of the others
  order     checks that pipelined requests keep their order; SIGTERM ends it early

options:
  --clients=1       the number of sessions
  --depth=1         the operations in flight on each session
  --znodes=10000    the number of nodes
  --bytes=256       the size of a node's data
  --seconds=1       the duration
  --rate=1000       the operations per second that `overload` offers
  --timeout=30000   the session timeout in milliseconds
  --pids=PID,...    the processes whose CPU time is reported
)";

std::atomic<bool> stop_requested = false;

bool ParseOption(const std::string& argument, LoadOptions& options) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(argument, absl::MaxSplits('=', 1));
  const auto& [name, value] = parts;
  if (name == "--clients") return absl::SimpleAtoi(value, &options.clients) && options.clients > 0;
  if (name == "--depth") return absl::SimpleAtoi(value, &options.depth) && options.depth > 0;
  if (name == "--znodes") return absl::SimpleAtoi(value, &options.znodes) && options.znodes > 0;
  if (name == "--bytes") return absl::SimpleAtoi(value, &options.bytes);
  if (name == "--seconds") return absl::SimpleAtod(value, &options.seconds) && options.seconds > 0;
  if (name == "--rate") return absl::SimpleAtod(value, &options.rate) && options.rate > 0;
  if (name == "--timeout") return absl::SimpleAtoi(value, &options.timeout_millis) && options.timeout_millis > 0;
  const std::vector<std::string> list = absl::StrSplit(value, ',', absl::SkipEmpty());
  if (name == "--servers") options.servers = list;
  if (name != "--pids") return name == "--servers";
  for (const std::string& pid : list) {
    if (!absl::SimpleAtoi(pid, &options.pids.emplace_back())) return false;
  }
  return true;
}

// Returns nullopt if there is no such workload.
std::optional<std::string> RunWorkload(const std::string& name, const LoadOptions& options) {
  if (name == "fill") return Fill(options);
  if (name == "await") return AwaitServers(options);
  if (name == "set") return MeasureRate(options, Access::kSet);
  if (name == "get") return MeasureRate(options, Access::kGet);
  if (name == "sync-get") return MeasureRate(options, Access::kSyncAndGet);
  if (name == "overload") return MeasureOverload(options);
  if (name == "expire") return MeasureExpiry(options);
  if (name != "order") return std::nullopt;
  signal(SIGTERM, [](int) { stop_requested = true; });
  return CheckOrder(options, stop_requested);
}

int Main(const std::vector<std::string>& arguments) {
  if (arguments == std::vector<std::string>{"--help"}) return std::fputs(kUsage, stdout) < 0 ? 1 : 0;
  const auto refuse = [](const std::string& why) {
    std::fprintf(stderr, "load: %s\n%s", why.c_str(), kUsage);
    return 2;
  };
  LoadOptions options;
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!ParseOption(arguments[i], options)) return refuse("invalid option " + arguments[i]);
  }
  if (options.servers.empty()) return refuse("a workload and --servers are required");
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  try {
    const std::optional<std::string> report = RunWorkload(arguments[0], options);
    if (!report.has_value()) return refuse("unknown workload " + arguments[0]);
    std::puts(report->c_str());
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "load %s: %s\n", arguments[0].c_str(), error.what());
    return 1;
  }
}

}  // namespace
}  // namespace lockstep::zookeeper_load

int main(int argc, char** argv) { return lockstep::zookeeper_load::Main({argv + 1, argv + argc}); }
