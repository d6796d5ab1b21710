// SoloNode runs a runtime::Group outside the simulated cluster, for experiments on copies of a server's disk.
//
// It has its own clock and network, so an experiment takes no simulated time and consumes none of the run's random
// choices.
#ifndef LOCKSTEP_SIM_FULL_SOLO_NODE_H_
#define LOCKSTEP_SIM_FULL_SOLO_NODE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "runtime/group/group.h"
#include "runtime/group/machine_kind.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/memory/memory_network.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

// EndingFaults simulates the death of a process: after a given number of file-modifying operations, all further
// ones fail.
class EndingFaults final : public runtime::DiskFaults {
 public:
  static constexpr uint64_t kNever = UINT64_MAX;

  // The first `operations` operations succeed.
  explicit EndingFaults(uint64_t operations) : left_(operations) {}
  bool has_ended() const { return has_ended_; }
  void End() { has_ended_ = true; }

  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Next(); }
  absl::Status OnSync(const std::string&) override { return Next(); }
  absl::Status OnNames(const std::string&) override { return Next(); }

 private:
  absl::Status Next();

  uint64_t left_;
  bool has_ended_ = false;
};

// Simulates a power loss. `seed` decides which unsynced writes survive.
void CutPower(runtime::MemoryDisk& disk, uint64_t seed);

// Returns the options for a SoloNode, which runs outside the simulated cluster on a copy of a server's disk. The
// node does not bootstrap a cluster.
runtime::GroupOptions SoloOptions(runtime::ClusterId cluster, NodeId id);

// Laboratory holds the environment that the SoloNodes of one experiment share, such as their clock.
struct Laboratory {
  explicit Laboratory(uint64_t seed) : entropy(seed) {}

  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy;
  runtime::LinkFaults links;
  runtime::MemoryNetwork network{links};
  uint64_t processes = 0;
};

class SoloNode {
 public:
  // A MachineMaker returns a state machine without sessions, which may use the disk. It may throw ProcessExit.
  using MachineMaker = std::function<std::unique_ptr<runtime::StateMachine>(const ServerDisk&)>;

  // `laboratory` and `disk` outlive this object. The process dies after `operations` file-modifying operations.
  SoloNode(Laboratory& laboratory, runtime::MemoryDisk& disk, uint64_t operations = EndingFaults::kNever);
  ~SoloNode();

  // Opens and starts the group; call it once. If the state machine is wrapped in a SessionMachine, `version` is the
  // cluster version that the node supports.
  absl::Status Start(const runtime::GroupOptions& options, const MachineMaker& make, runtime::MachineKind kind,
                     uint32_t version = 0);
  // Runs the experiment until `done` returns true. Returns DeadlineExceeded on a timeout, or the reason why the process
  // ended.
  absl::Status RunUntil(absl::FunctionRef<bool()> done);
  // Runs scheduled tasks, on a clock separate from the simulated cluster's, until this node is the leader and has
  // applied its whole log.
  absl::Status Lead();
  // Calls `request` with a callback, and runs the experiment until the callback has been called.
  runtime::Answer Await(absl::FunctionRef<void(runtime::AnswerDone)> request);

  // These accessors require a successful Start.
  runtime::Group& group() { return *group_; }
  runtime::StateMachine& machine() { return *outer_; }
  runtime::StateMachine& plain_machine() { return *plain_; }

 private:
  Laboratory& laboratory_;
  runtime::MemoryDisk& disk_;
  EndingFaults faults_;
  runtime::MemoryFiles files_;
  std::unique_ptr<runtime::StateMachine> plain_;
  std::unique_ptr<runtime::StateMachine> sessions_;
  std::unique_ptr<runtime::StateMachine> outer_;
  std::unique_ptr<runtime::MemoryHost> host_;
  std::unique_ptr<runtime::Group> group_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_SOLO_NODE_H_
