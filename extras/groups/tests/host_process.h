// HostProcesses runs three child processes that host groups of Counters, and sends them commands.
//
// A child reads one command per line from its standard input, and prints one line for each:
//
//     create N                     creates the groups 1 to N                  "ok"
//     leaders N                    counts the groups up to N that it leads    that number
//     load N WINDOW BYTES SECONDS  writes to each of them that it leads       "DONE FAILED"
//
// A child counts a group as led once it has committed an entry of its own term, and so can acknowledge writes.
#ifndef LOCKSTEP_EXTRAS_GROUPS_TESTS_HOST_PROCESS_H_
#define LOCKSTEP_EXTRAS_GROUPS_TESTS_HOST_PROCESS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/runtime/processes/process.h"

namespace lockstep::tests {

inline constexpr uint64_t kHostCluster = 35;

// If the command line is that of a child of HostProcesses, runs the child and exits. Call it first in `main`.
void RunHostIfChild(int argc, char** argv);

struct HostPlan {
  std::string directory;  // The directory must not exist yet, and is removed at the end.
  // If true, each process runs a NodeThread with one group, in place of a MultiNode.
  bool is_single_node = false;
  bool records = true;
};

class HostProcesses {
 public:
  static constexpr size_t kCount = 3;

  // Starts all processes, as copies of this program.
  explicit HostProcesses(HostPlan plan);
  ~HostProcesses();

  void Start(size_t index);
  // Ends a process with SIGKILL.
  void Kill(size_t index) { processes_.at(index).reset(); }
  pid_t pid(size_t index) const { return processes_.at(index)->pid(); }
  std::string client_address(size_t index) const;

  // Sends `command` to all running processes at once, and returns their responses.
  std::vector<std::string> Ask(const std::string& command);
  // Returns how many of the first `groups` groups each running process leads.
  std::vector<uint64_t> CountLeaders(uint64_t groups);
  // Waits until the first `groups` groups have a leader. Returns false after two minutes.
  bool AwaitLeaders(uint64_t groups);

 private:
  const HostPlan plan_;
  const std::vector<std::string> addresses_;  // Holds the peer addresses, followed by the client addresses.
  std::array<std::unique_ptr<Process>, kCount> processes_;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_EXTRAS_GROUPS_TESTS_HOST_PROCESS_H_
