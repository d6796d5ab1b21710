// This is the workload of the C++ load generator. It is the same as that of ../load.go.
#ifndef LOCKSTEP_TESTS_LOAD_LEAN_WORKLOAD_H_
#define LOCKSTEP_TESTS_LOAD_LEAN_WORKLOAD_H_

#include <cstddef>
#include <string>
#include <vector>

namespace lockstep::lean_load {

struct LoadOptions {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  bool is_put = true;  // If false, each operation is a linearizable read of one key.
  size_t clients = 64;
  size_t connections = 0;  // If this is 0, one connection is opened for every ten clients.
  // If this is not 0, idle clients start this many operations per second, whatever the responses do. An operation then
  // fails unless it succeeds within a second of its due time.
  size_t rate = 0;
  double seconds = 5;
  size_t keys = 100'000;
  size_t bytes = 256;
  std::string tls_directory;  // See LoadCredentials. If this is empty, connections are not encrypted.
  std::string probe;          // This shell command runs right before and right after the measured time.
};

// Keeps one operation of each client in flight for `seconds`, waits for the last ones, and returns the results as one
// line of NAME=VALUE fields. Prints the reason for the first failed operation to stderr. Throws std::runtime_error if
// an endpoint does not serve a read before the measurement.
std::string RunWorkload(const LoadOptions& options);

}  // namespace lockstep::lean_load

#endif  // LOCKSTEP_TESTS_LOAD_LEAN_WORKLOAD_H_
