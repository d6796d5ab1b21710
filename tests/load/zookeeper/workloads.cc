#include "tests/load/zookeeper/workloads.h"

#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <random>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "kvsm/znodes/jute.h"
#include "tests/load/zookeeper/session_pool.h"

namespace lockstep::zookeeper_load {
namespace {

using znodes::OpCode;

constexpr size_t kNodesPerDirectory = 1000;

std::string DirectoryPath(size_t directory) { return absl::StrFormat("/bench/d%04d", directory); }

std::string NodePath(size_t node) {
  return absl::StrFormat("%s/n%07d", DirectoryPath(node / kNodesPerDirectory), node);
}

// Returns the CPU time that all threads of these processes have used.
int64_t CpuNanos(const std::vector<pid_t>& pids) {
  int64_t total = 0;
  for (const pid_t pid : pids) {
    clockid_t clock{};
    timespec used{};
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) {
      throw std::runtime_error(absl::StrCat("cannot read the CPU time of process ", pid));
    }
    total += used.tv_sec * kNanosPerSecond + used.tv_nsec;
  }
  return total;
}

// Meter reports the rate and the cost of the operations since its construction.
class Meter {
 public:
  explicit Meter(const std::vector<pid_t>& servers) : servers_(servers) {}

  std::string Report(size_t operations) const {
    if (operations == 0) throw std::runtime_error("no operation has completed");
    const auto count = static_cast<double>(operations);
    const auto micros_each = [count](int64_t nanos) { return static_cast<double>(nanos) / 1000 / count; };
    return absl::StrFormat("operations=%d rate=%.1f server_cpu_us=%.2f client_cpu_us=%.2f", operations,
                           1e6 / micros_each(NowNanos() - start_nanos_),
                           micros_each(CpuNanos(servers_) - server_nanos_),
                           micros_each(CpuNanos({getpid()}) - client_nanos_));
  }

 private:
  const std::vector<pid_t> servers_;
  const int64_t server_nanos_ = CpuNanos(servers_);
  const int64_t client_nanos_ = CpuNanos({getpid()});
  const int64_t start_nanos_ = NowNanos();
};

// Creates `count` nodes, with `depth` requests in flight on each session.
void CreateNodes(SessionPool& pool, size_t depth, size_t count, std::string (*path_of)(size_t), std::string_view data) {
  size_t next = 0;
  const auto send_next = [&](size_t session) {
    if (next < count) pool.Send(session, CreateRequest(path_of(next++), data));
  };
  pool.on_response = [&](size_t session, const Response& response) {
    RequireOk(response);
    send_next(session);
  };
  for (size_t i = 0; i < pool.size() * depth; ++i) send_next(i % pool.size());
  while (pool.in_flight() > 0) pool.Poll(100);
  pool.on_response = nullptr;
}

void RequireDataOfSize(const Response& response, size_t bytes) {
  RequireOk(response);
  if (znodes::JuteReader(response.body).String().size() != bytes) throw std::runtime_error("a node has the wrong size");
}

void PollFor(SessionPool& pool, double seconds) {
  const int64_t end = NowNanos() + std::llround(seconds * kNanosPerSecond);
  while (NowNanos() < end) pool.Poll(10);
}

}  // namespace

znodes::Request CreateRequest(std::string_view path, std::string_view data, znodes::CreateMode mode) {
  return {{.op = OpCode::kCreate,
           .path = path,
           .data = data,
           .acl = {{znodes::kPermitAll, {"world", "anyone"}}},
           .mode = static_cast<int32_t>(mode)}};
}

std::string UniquePath(std::string_view prefix) { return absl::StrCat("/", std::string(prefix), "-", NowNanos()); }

double PercentileMillis(std::vector<int64_t>& nanos, double fraction) {
  if (nanos.empty()) return 0;
  const auto at = nanos.begin() + std::llround(std::ceil(fraction * static_cast<double>(nanos.size()))) - 1;
  std::nth_element(nanos.begin(), at, nanos.end());
  return static_cast<double>(*at) / kNanosPerMilli;
}

std::string Fill(const LoadOptions& options) {
  SessionPool pool(options.servers, options.clients, options.timeout_millis);
  pool.OpenAll();
  if (pool.Call(0, CreateRequest("/bench", "")) != znodes::Error::kOk) {
    throw std::runtime_error("cannot create /bench; use a fresh cluster");
  }
  CreateNodes(pool, options.depth, (options.znodes - 1) / kNodesPerDirectory + 1, DirectoryPath, "");
  const Meter meter(options.pids);
  CreateNodes(pool, options.depth, options.znodes, NodePath, std::string(options.bytes, 'v'));
  std::string report = meter.Report(options.znodes);
  pool.CloseAll();
  return report;
}

std::string AwaitServers(const LoadOptions& options) {
  SessionPool pool(options.servers, options.servers.size(), options.timeout_millis);
  const std::string path = NodePath(options.znodes - 1);
  enum class Stage : uint8_t { kDisconnected, kConnected, kDone };
  std::vector<Stage> stages(pool.size(), Stage::kDisconnected);
  pool.on_opened = [&](size_t session) {
    pool.Send(session, {{.op = OpCode::kSync, .path = path}});
    pool.Send(session, {{.op = OpCode::kGetData, .path = path}});
  };
  pool.on_response = [&](size_t session, const Response& response) {
    if (response.op == OpCode::kSync) return RequireOk(response);
    RequireDataOfSize(response, options.bytes);
    stages[session] = Stage::kDone;
  };
  pool.on_closed = [&](size_t session) {
    if (stages[session] != Stage::kDone) stages[session] = Stage::kDisconnected;
  };
  const int64_t start = NowNanos();
  while (!std::ranges::all_of(stages, [](Stage stage) { return stage == Stage::kDone; })) {
    if (NowNanos() - start > std::llround(options.seconds * kNanosPerSecond)) {
      throw std::runtime_error("the servers did not respond in time");
    }
    for (size_t session = 0; session < pool.size(); ++session) {
      if (stages[session] == Stage::kDisconnected && pool.Open(session)) stages[session] = Stage::kConnected;
    }
    PollFor(pool, 0.02);
  }
  // `ready_at` is an absolute reading of the monotonic clock. bench.py subtracts the time at which it started the
  // servers.
  std::string report = absl::StrFormat("ready_at=%.3f server_cpu_s=%.3f", static_cast<double>(NowNanos()) / 1e9,
                                       static_cast<double>(CpuNanos(options.pids)) / 1e9);
  pool.CloseAll();
  return report;
}

std::string MeasureRate(const LoadOptions& options, Access access) {
  constexpr size_t kLatenciesMax = 1 << 24;
  std::vector<std::string> paths(options.znodes);
  for (size_t node = 0; node < paths.size(); ++node) paths[node] = NodePath(node);
  const std::string data(options.bytes, 'w');
  std::minstd_rand random;
  SessionPool pool(options.servers, options.clients, options.timeout_millis);
  pool.OpenAll();

  const auto send_next = [&](size_t session) {
    const std::string& path = paths[random() % paths.size()];
    if (access == Access::kSet) return pool.Send(session, {{.op = OpCode::kSetData, .path = path, .data = data}});
    // The read follows the sync without waiting for its response, as ZooKeeper's order of requests allows.
    if (access == Access::kSyncAndGet) pool.Send(session, {{.op = OpCode::kSync, .path = path}});
    pool.Send(session, {{.op = OpCode::kGetData, .path = path}});
  };
  size_t operations = 0;
  std::vector<int64_t> latencies;
  pool.on_response = [&](size_t session, const Response& response) {
    response.op == OpCode::kGetData ? RequireDataOfSize(response, options.bytes) : RequireOk(response);
    if (response.op == OpCode::kSync) return;
    if (++operations <= kLatenciesMax) latencies.push_back(response.received_nanos - response.sent_nanos);
    send_next(session);
  };
  for (size_t i = 0; i < options.clients * options.depth; ++i) send_next(i % options.clients);
  PollFor(pool, options.seconds / 10);

  operations = 0;
  latencies.clear();
  const Meter meter(options.pids);
  PollFor(pool, options.seconds);
  while (operations == 0) pool.Poll(10);
  const std::string report = meter.Report(operations);
  pool.CloseAll();
  return absl::StrFormat("%s p99_ms=%.3f", report, PercentileMillis(latencies, 0.99));
}

std::string MeasureOverload(const LoadOptions& options) {
  constexpr double kQuietRate = 100;
  const std::string data(options.bytes, 'w');
  const size_t quiet = options.clients;
  std::minstd_rand random;
  SessionPool pool(options.servers, options.clients + 1, options.timeout_millis);
  pool.OpenAll();

  std::vector<size_t> due(pool.size());
  std::vector<size_t> in_flight(pool.size());
  std::vector<int64_t> quiet_latencies;
  size_t in_time = 0;
  pool.on_response = [&](size_t session, const Response& response) {
    RequireOk(response);
    --in_flight[session];
    const int64_t latency = response.received_nanos - response.sent_nanos;
    if (session == quiet) quiet_latencies.push_back(latency);
    if (latency <= kNanosPerSecond) ++in_time;
  };
  const auto elapsed = [start = NowNanos()] { return static_cast<double>(NowNanos() - start) / kNanosPerSecond; };
  while (elapsed() < options.seconds) {
    for (size_t session = 0; session < pool.size(); ++session) {
      const double rate = session == quiet ? kQuietRate : options.rate / static_cast<double>(options.clients);
      for (const auto end = static_cast<size_t>(elapsed() * rate); due[session] < end; ++due[session]) {
        if (in_flight[session] == options.depth) continue;
        ++in_flight[session];
        pool.Send(session, {{.op = OpCode::kSetData, .path = NodePath(random() % options.znodes), .data = data}});
      }
    }
    pool.Poll(1);
  }
  while (pool.in_flight() > 0) pool.Poll(10);
  const double goodput = static_cast<double>(in_time) / elapsed();
  pool.CloseAll();
  return absl::StrFormat("rate=%.1f quiet_p99_ms=%.3f", goodput, PercentileMillis(quiet_latencies, 0.99));
}

}  // namespace lockstep::zookeeper_load
