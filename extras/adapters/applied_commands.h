// The simulator keeps each node's state machine, so that an adapter needs none. This header checks what the nodes
// apply.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_APPLIED_COMMANDS_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_APPLIED_COMMANDS_H_

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/state.h"
#include "extras/adapters/findings.h"
#include "sim/core/store.h"
#include "sim/world.h"

namespace lockstep::sim::adapter {

struct NodeMachine {
  Store store;
  Index last = 0;              // This is the index of the last command that the store reflects.
  std::set<Payload> commands;  // These have been applied.
};

// AppliedCommands holds the command that the cluster has first applied at each index.
class AppliedCommands {
 public:
  AppliedCommands(World& world, Findings& findings) : world_(world), findings_(findings) {}

  // Returns the state machine after the commands up to `index`.
  NodeMachine MachineAt(Index index) const;
  // Applies a command at the node whose state after the step is `state`.
  void Apply(const State& state, Index index, Payload command, NodeMachine& machine);

  // These count the proposals of `command` that have not been refused. Without one, it must never be applied.
  void Propose(Payload command) { ++proposals_[command]; }
  void Refuse(NodeId node, Payload command);

  // Notes that a client was told that `command` has succeeded, or has read the state after `index`.
  void Acknowledge(Payload command);
  void Reveal(Index index) { revealed_ = std::max(revealed_, index); }
  // Returns the index of the last command that a client knows of.
  Index revealed() const { return revealed_; }

  struct LostWrite {
    std::string sentence;  // This has no full stop.
    bool is_acknowledged = false;
  };
  // Returns an applied write that `log` lacks, preferably one that was acknowledged.
  std::optional<LostWrite> FindLostWrite(const Log& log) const;
  std::string Describe(Payload command) const;

 private:
  void Execute(Index index, Payload command, NodeMachine& machine) const;

  World& world_;
  Findings& findings_;
  std::map<Index, Payload> commands_;
  std::map<Payload, Index> first_indexes_;
  std::map<Payload, int> proposals_;
  std::set<Payload> acknowledged_;
  Index revealed_ = 0;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_APPLIED_COMMANDS_H_
