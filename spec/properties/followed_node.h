// FollowedNode checks the properties that can be verified from the steps of a single node, as in its recording.
//
// It checks the simulator's per-step properties, durability before acknowledgement, leases, the membership rules for
// one log, and that every reported outcome belongs to a pending request. Checking may start at any state of the node.
// cluster_facts.h checks the properties that involve several nodes.
#ifndef LOCKSTEP_SPEC_PROPERTIES_FOLLOWED_NODE_H_
#define LOCKSTEP_SPEC_PROPERTIES_FOLLOWED_NODE_H_

#include <cstdint>
#include <optional>

#include "absl/container/flat_hash_set.h"
#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "spec/properties/violation.h"
#include "spec/properties/watch.h"

namespace lockstep::spec {

class FollowedNode {
 public:
  // Starts checking at `state`, which is taken to be valid.
  explicit FollowedNode(const State& state);

  // Call this when the node has restarted in `state`. Returns a violation if durable data did not survive
  // (DiskMatchesState, VoteOncePerTermInv). `is_whole` is true if every step before the restart was passed to
  // Stepped.
  std::optional<Violation> Restarted(const State& state, bool is_whole);

  // Checks a step with `input`. `after` is the resulting state, `effects` holds only this step's effects, and `step` is
  // the caller's step number. After a violation, continue with a new object. Cost: O(members + effects), amortised.
  std::optional<Violation> Stepped(uint64_t step, const Input& input, const EffectSink& effects, const State& after);

 private:
  NodeShadow& node() { return watch_.nodes.front(); }
  void ResetTo(const State& state);
  void ResetDiskTo(const State& state);
  bool Check(StepView& view);
  bool CheckEffects(StepView& view);
  bool CheckRequests(StepView& view);

  Watch watch_;
  absl::flat_hash_set<RequestId> open_;
};

}  // namespace lockstep::spec

#endif  // LOCKSTEP_SPEC_PROPERTIES_FOLLOWED_NODE_H_
