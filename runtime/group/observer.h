// NodeObserver and NodeStatus report the events and the status of one member of a group.
#ifndef LOCKSTEP_RUNTIME_GROUP_OBSERVER_H_
#define LOCKSTEP_RUNTIME_GROUP_OBSERVER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/observers.h"

namespace lockstep::runtime {

// Receives the events of the driver and of the peer connections (runtime/observers.h), and those declared below.
// A callback must not call the node or the group: schedule such work with RunAfter.
class NodeObserver : public DriverObserver, public PeersObserver {
 public:
  // Reports a change of this node's bootstrap status (NodeStatus::founding). Once that status has become OK, an error
  // passed here is about another initial member: it says why this node refuses to let that member take part in the
  // cluster.
  virtual void OnFounding(const absl::Status& /*status*/) {}
  // Reports that a Node's start has discarded a write that a crash had torn, with a line for the operator.
  virtual void OnTornWrite(const std::string& /*message*/) {}
  // Reports that this node has been removed from the cluster. It keeps running, without voting, until it is stopped.
  virtual void OnRemoved(const absl::Status& /*why*/) {}
  // A state comparison has found that `node`, which may be this one, differs from a majority of the voters. `node` is
  // kNoNode if the states differ and no majority agrees. Unless it is another node, this one stops by default.
  virtual void OnDiverged(NodeId /*node*/, const absl::Status& /*why*/) {}
};

// NodeStatus describes a node at one point in time.
struct NodeStatus {
  NodeId id;
  Role role = Role::kFollower;
  Term term = 0;
  NodeId leader;            // The leader is kNoNode if none is known.
  Index first_index = 0;    // The log still has the entries from this index on.
  Index last_index = 0;     // The log ends at this index.
  Index durable_index = 0;  // The entries up to this index are on disk.
  Index commit_index = 0;   // The entries up to this index are known to be committed.
  Index applied_index = 0;  // The state machine has applied the entries up to this index.
  ConfigurationEntry configuration;
  Snapshot snapshot;
  // This status is OK once the bootstrap is complete. Until then the node neither votes nor acknowledges entries, the
  // error says what an operator can do, and `awaited` lists the initial members that this node is still waiting for.
  absl::Status founding;
  std::vector<NodeId> awaited;
  absl::Status storage;        // Holds an error while the disk fails or is full.
  absl::Status stopped;        // Holds an error once the node has stopped permanently.
  size_t requests = 0;         // Counts the pending requests.
  uint64_t request_bytes = 0;  // Holds the total size of the pending requests.
  bool is_new = false;         // If true, this start created the data directory.
  absl::Status removed;        // Holds an error once the node has been removed from the cluster.
  absl::Status machine;        // Holds an error while a call to the state machine has exceeded its timeout.
  // Holds an error if this node's state differed from the majority's in the last comparison.
  absl::Status diverged;
  absl::Status ready;  // This status is OK if the node is a working member that has caught up since its start.
  uint32_t cluster_version = 0;  // Holds the replicated application version, as last applied (SessionMachine).
  // Counts the comparisons since startup in which a majority had the same state as this node.
  uint64_t state_checks_passed = 0;
  uint64_t leader_changes = 0;  // This node has learned of this many new leaders since its start.

  // Returns the first reason why this node cannot serve requests well, or OK.
  absl::Status health() const {
    for (const absl::Status* const status : {&ready, &storage, &diverged}) {
      if (!status->ok()) return *status;
    }
    return leader == kNoNode ? absl::UnavailableError("this node knows no leader") : absl::OkStatus();
  }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_OBSERVER_H_
