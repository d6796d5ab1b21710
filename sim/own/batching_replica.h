// BatchingReplica replays the commands of a simulation run in large batches, on a separate state machine.
//
// The simulated nodes mostly apply one command at a time, because their clients are slow and SessionMachine ends a
// batch at each new log timestamp. A production node under load, or without sessions, applies hundreds at once.
#ifndef LOCKSTEP_SIM_OWN_BATCHING_REPLICA_H_
#define LOCKSTEP_SIM_OWN_BATCHING_REPLICA_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/machine/state_machine.h"
#include "sim/choices.h"
#include "sim/own/exercised_machine.h"
#include "sim/own/user_machine.h"

namespace lockstep::sim {

class BatchingReplica {
 public:
  // Applied describes a command as a node has applied it.
  struct Applied {
    runtime::Command command;  // `command.bytes` is ignored.
    std::string bytes;
    std::string reply;
    std::optional<uint64_t> state;  // Holds the hash of the node's state after the command, if one was computed.
  };

  BatchingReplica(std::unique_ptr<runtime::StateMachine> machine, MachineContext context);

  // Takes the log's next command. If that completes a batch, applies it and compares the replies and the state.
  void Add(Applied applied);

 private:
  void ApplyBatch();

  UserMachine user_;
  ExercisedMachine machine_;
  Choices choices_;
  size_t batch_size_ = 2;
  std::vector<Applied> batch_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_BATCHING_REPLICA_H_
