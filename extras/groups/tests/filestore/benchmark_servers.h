// This header declares the three server processes of the object benchmark, and the kernel's statistics about them.
#ifndef LOCKSTEP_EXTRAS_GROUPS_TESTS_FILESTORE_BENCHMARK_SERVERS_H_
#define LOCKSTEP_EXTRAS_GROUPS_TESTS_FILESTORE_BENCHMARK_SERVERS_H_

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tests/runtime/processes/process.h"

namespace lockstep::tests {

inline constexpr uint32_t kServers = 3;

// Throws std::runtime_error unless `status` is OK, so that the benchmark removes its processes and its data.
void Require(const absl::Status& status);

struct ProcessUsage {
  double cpu_seconds = 0;
  uint64_t written_bytes = 0;  // Counts the bytes written to storage, in whole pages.
  uint64_t peak_resident_bytes = 0;
};
ProcessUsage MeasureProcess(pid_t pid);

// Runs a server with default options until its standard input ends. `arguments` is the command line with which the
// Servers class starts this program.
void Serve(const std::vector<std::string>& arguments);

// Servers starts three copies of this program as servers. Each has a replica of the Raft groups 1 to `groups`, which
// store the objects.
class Servers {
 public:
  // Returns once every replica is ready.
  Servers(const std::string& directory, uint64_t groups);

  const std::vector<std::string>& client_addresses() const { return client_addresses_; }
  // Waits until every replica has stored and applied all that is committed.
  void WaitForAllReplicas();
  std::vector<ProcessUsage> Measure() const;

 private:
  std::vector<std::unique_ptr<Process>> processes_;
  std::vector<std::string> client_addresses_;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_EXTRAS_GROUPS_TESTS_FILESTORE_BENCHMARK_SERVERS_H_
