// RemovalCheck checks that a node is notified of its removal (NodeObserver::OnRemoved) only if it has been removed.
//
// A program usually exits on that notification, so a false one would shut down a valid member.
#ifndef LOCKSTEP_SIM_FULL_REMOVAL_CHECK_H_
#define LOCKSTEP_SIM_FULL_REMOVAL_CHECK_H_

#include <map>

#include "core/configuration.h"
#include "core/state.h"
#include "sim/world.h"

namespace lockstep::sim {

class RemovalCheck {
 public:
  explicit RemovalCheck(World& world) : world_(world) {}

  // Records a node's state after its start or after a step.
  void OnState(const State& state);
  void OnRemoved(NodeId node);

 private:
  World& world_;
  std::map<Index, NodeSet> committed_;  // Maps the index of each committed configuration to its members.
  // Maps a node to the index of the first configuration in its own log that included it.
  std::map<NodeId, Index> joined_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_REMOVAL_CHECK_H_
