// These are the workloads of the ZooKeeper load generator. Each returns its results as one line of NAME=VALUE fields,
// and throws std::runtime_error if a server fails or responds wrongly.
#ifndef LOCKSTEP_TESTS_LOAD_ZOOKEEPER_WORKLOADS_H_
#define LOCKSTEP_TESTS_LOAD_ZOOKEEPER_WORKLOADS_H_

#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/request.h"

namespace lockstep::zookeeper_load {

struct LoadOptions {
  std::vector<std::string> servers;
  std::vector<pid_t> pids;  // The CPU time of these processes is reported.
  size_t clients = 1;
  size_t depth = 1;  // Each client keeps this many operations in flight.
  size_t znodes = 10'000;
  size_t bytes = 256;
  double seconds = 1;
  double rate = 1000;               // MeasureOverload offers this many operations per second.
  int32_t timeout_millis = 30'000;  // This is the session timeout.
};

// Creates `znodes` nodes of `bytes` bytes, in directories of a thousand.
std::string Fill(const LoadOptions& options);
// Waits for at most `seconds` until every server, after a sync, returns the last znode that Fill created.
std::string AwaitServers(const LoadOptions& options);

enum class Access : uint8_t { kSet, kGet, kSyncAndGet };
// Accesses random znodes that Fill created, in a closed loop for `seconds`, after a warm-up of a tenth of that time.
std::string MeasureRate(const LoadOptions& options, Access access);

// Offers `rate` writes per second in an open loop, and drops those that find `depth` in flight on their session. One
// more session writes a hundred times a second. Throws if a server closes a connection.
std::string MeasureOverload(const LoadOptions& options);

// Opens `clients` sessions with ten ephemeral nodes each. Half of them then stop pinging at the same time, and expire.
std::string MeasureExpiry(const LoadOptions& options);

// Checks that each session's pipelined writes and reads take effect in order, for `seconds` or until `stop` is true.
// Prints "started" once all sessions are open. A session whose connection is closed is counted and replaced.
std::string CheckOrder(const LoadOptions& options, const std::atomic<bool>& stop);

// Returns a request to create a node that everyone may access. It points into `path` and `data`.
znodes::Request CreateRequest(std::string_view path, std::string_view data,
                              znodes::CreateMode mode = znodes::CreateMode::kPersistent);
// Returns a top-level path that no other run uses.
std::string UniquePath(std::string_view prefix);
// Returns the `fraction` quantile (0.99 for p99) of the durations in `nanos`, converted to milliseconds. Returns 0
// if `nanos` is empty.
double PercentileMillis(std::vector<int64_t>& nanos, double fraction);

}  // namespace lockstep::zookeeper_load

#endif  // LOCKSTEP_TESTS_LOAD_ZOOKEEPER_WORKLOADS_H_
