// DivergenceCheck checks the comparison of states (runtime/group/state_comparison.h) in runs with the fault
// `divergence`.
//
// A replica that really diverged would break every other property. So in half of these runs, one server only appears
// to: while faults strike, the state that it freezes for a comparison has one byte more.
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

  // Returns the source that `node` should use instead of `source`; on the seemingly diverged server, it may append a
  // byte. `must_be_true` is called at the end of the data. It returns true if the data may be for a snapshot or a
  // backup, and so must not be altered.
  std::unique_ptr<runtime::SnapshotSource> Wrap(NodeId node, std::unique_ptr<runtime::SnapshotSource> source,
                                                std::function<bool()> must_be_true);

  // The node with the state `reporter` has told its observer that `accused`, which may be kNoNode, has diverged.
  void OnDiverged(const State& reporter, NodeId accused);
  // A call of CompareStates on `leader` has been answered. `members` were the members throughout.
  void OnCompared(NodeId leader, const NodeSet& members, const absl::Status& answer);

 private:
  class Source;

  World& world_;
  uint32_t server_ = 0;  // This server appears to diverge, unless it is 0.
  bool has_differed_ = false;
  bool has_agreed_ = false;  // One of its sources has yielded the true state.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_DIVERGENCE_CHECK_H_
