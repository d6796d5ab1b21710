// DivergenceCheck tests how replicas compare their states to detect divergence (runtime/group/state_comparison.h).
// It is active in simulation runs with the fault `divergence`.
//
// A replica that really diverged would break every other property. So in half of these runs, one server only appears to
// diverge: while faults are injected, one byte is appended to the serialized state that it provides for a comparison.
#ifndef LOCKSTEP_SIM_FULL_DIVERGENCE_CHECK_H_
#define LOCKSTEP_SIM_FULL_DIVERGENCE_CHECK_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/snapshot_store.h"
#include "sim/world.h"

namespace lockstep::sim {

class DivergenceCheck {
 public:
  explicit DivergenceCheck(World& world);

  // Returns the snapshot source that `node` should read instead of `source`. Nodes read such sources to hash their
  // state for comparison, and also to write snapshots and backups. On the server chosen to appear diverged, the
  // returned source may append one byte to the data, which changes the hash. It calls `must_be_true` at the end of
  // the data, and appends nothing if that returns true, meaning that a snapshot or backup may be in progress.
  std::unique_ptr<runtime::SnapshotSource> Wrap(NodeId node, std::unique_ptr<runtime::SnapshotSource> source,
                                                std::function<bool()> must_be_true);

  // Checks a node's report that `accused`, which may be kNoNode, has diverged. `reporter` is the reporting node's
  // state.
  void OnDiverged(const State& reporter, NodeId accused);
  // Checks the answer to a CompareStates call on `leader`. `members` were members throughout the call.
  void OnCompared(NodeId leader, const NodeSet& members, const absl::Status& answer);

 private:
  class Source;

  World& world_;
  uint32_t server_ = 0;  // The server with this number appears to diverge; 0 means that none does.
  bool has_differed_ = false;
  // Divergence is faked by appending a byte to the serialized state of `server_`. This becomes true once that
  // server has provided its state unaltered.
  bool has_agreed_ = false;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_DIVERGENCE_CHECK_H_
