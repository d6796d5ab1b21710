// EmbedderFaults periodically injects the events that a program which embeds a node can cause: state machine stalls,
// upgrades, comparisons of the replicas' states, and backups with their recovery procedures.
#ifndef LOCKSTEP_SIM_FULL_EMBEDDER_FAULTS_H_
#define LOCKSTEP_SIM_FULL_EMBEDDER_FAULTS_H_

#include <vector>

#include "sim/full/application.h"
#include "sim/full/node.h"
#include "sim/world.h"

namespace lockstep::sim {

class EmbedderFaults {
 public:
  // All arguments outlive this object.
  EmbedderFaults(World& world, Application& application, ClusterChecks& checks, const std::vector<StackNode*>& nodes)
      : world_(world), application_(application), checks_(checks), nodes_(nodes) {}

  // Injects random faults. The simulator's Nemesis calls this once per Scenario::fault_interval_micros.
  void Strike();

 private:
  // Returns a random node. In half of the calls it returns a leader, if there is one.
  StackNode& DrawNode();
  void StallMachine(StackNode& node);
  void Upgrade();
  void CompareStates(StackNode& node);
  void BackUp(StackNode& node);
  void TakeOver(StackNode& node);

  World& world_;
  Application& application_;
  ClusterChecks& checks_;
  const std::vector<StackNode*>& nodes_;
  bool has_added_sessions_ = false;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_EMBEDDER_FAULTS_H_
