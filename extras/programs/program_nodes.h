// ProgramNodes checks the Raft steps and states of a program's nodes, and shows their starts and leaderships.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_NODES_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_NODES_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "runtime/posix/simulator.h"
#include "sim/process/step_checker.h"

namespace lockstep::sim::app {

class Kernel;

class ProgramNodes {
 public:
  ProgramNodes(World& world, Kernel& kernel) : world_(world), kernel_(kernel) {}

  // Implements runtime::Simulator::PrepareNode.
  std::unique_ptr<runtime::NodeWatch> Prepare(runtime::NodeOptions& options);
  // Leaves the low numbers of groups in traces to the key-value store.
  void NumberAfterStore() { last_group_ = 100; }
  // Returns false if the program has started nodes, and none of them has committed an entry.
  bool has_worked() const { return has_committed_ || groups_.empty(); }

  // This is called with the election timeout of each node that starts.
  std::function<void(std::chrono::milliseconds)> on_election_timeout;

 private:
  class Checker;
  class Watch;
  struct Place {
    std::string process;
    bool is_running = false;
  };
  struct CheckedGroup {
    GroupChecks checks;
    std::map<NodeId, Place> places;
    bool has_started = false;  // A node has opened its data, so the checks know the group's history.
  };

  World& world_;
  Kernel& kernel_;
  std::map<std::pair<uint64_t, uint64_t>, CheckedGroup> groups_;  // The key has the cluster id and the group id.
  uint64_t last_group_ = 0;
  bool has_committed_ = false;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_NODES_H_
