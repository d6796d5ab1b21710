// GroupCluster is a test fixture that runs MultiNodes in this process, on real threads, files and loopback sockets.
//
// Its functions have long timeouts, and retry requests that an election interrupts, so that tests pass on a slow host.
#ifndef LOCKSTEP_EXTRAS_GROUPS_TESTS_CLUSTER_H_
#define LOCKSTEP_EXTRAS_GROUPS_TESTS_CLUSTER_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "lockstep/groups.h"

namespace lockstep::tests {

inline constexpr std::chrono::minutes kTimeout{1};

// Returns true as soon as `condition` does, and false if it does not within kTimeout.
bool Eventually(const std::function<bool()>& condition);

// Returns the value of the sample `name` (with its labels) in the Prometheus text `metrics`, or -1 if it is absent.
double SampleOf(const std::string& metrics, const std::string& name);

// A replica's kind selects its state machine. Each is a MapMachine with client sessions, and these kinds are special:
//
//     "hangs"       Apply blocks while `is_hanging_` is true.
//     "throws"      Apply throws an exception.
//     "unopenable"  The factory fails while `is_unopenable_` is true.
//     "bulk"        The factory writes the file `chunk` to the replica's directory for bulk data.
class GroupCluster : public testing::Test {
 protected:
  static constexpr uint32_t kProcessesMax = 4;

  GroupCluster();
  ~GroupCluster() override;

  // Processes are numbered from 1. The options of a process may be changed before it starts.
  MultiNodeOptions& options(uint32_t process) { return options_.at(process); }
  absl::Status TryStart(uint32_t process);
  void Start(const std::vector<uint32_t>& processes);
  void Stop(uint32_t process) { nodes_.erase(process); }
  MultiNode& node(uint32_t process) { return *nodes_.at(process); }

  // Creates the groups `first` to `last` on `processes`.
  void Create(GroupId first, GroupId last, const std::vector<uint32_t>& processes, const std::string& kind = "map");
  // Repeats `request` on each running process that leads `group` until it succeeds, and returns the last answer.
  runtime::Answer OnLeader(GroupId group, const std::function<runtime::Answer(MultiNode&)>& request);
  void Put(GroupId group, const std::string& key, const std::string& value);
  // Returns the value of `key` by a linearizable read, or the empty string if there is none.
  std::string Get(GroupId group, const std::string& key);
  // Waits for the replica on `process` to have `value` for `key`, and returns false on timeout.
  bool Receives(uint32_t process, GroupId group, const std::string& key, const std::string& value);
  size_t CountLeaderships(uint32_t process);

  const std::string directory_;
  std::atomic<bool> is_hanging_ = true;
  std::atomic<size_t> hung_calls_ = 0;
  std::atomic<bool> is_unopenable_ = false;

 private:
  absl::StatusOr<std::unique_ptr<ReplicaMachine>> MakeMachine(const ReplicaContext& context);

  std::map<uint32_t, MultiNodeOptions> options_;
  std::map<uint32_t, std::unique_ptr<MultiNode>> nodes_;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_EXTRAS_GROUPS_TESTS_CLUSTER_H_
