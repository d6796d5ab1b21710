// ResendCheck checks that a leader keeps sending its snapshot to a follower that responds.
//
// The liveness phase seldom sees a transfer that is stuck, because each new leader or connection begins it again.
#ifndef LOCKSTEP_SIM_FULL_RESEND_CHECK_H_
#define LOCKSTEP_SIM_FULL_RESEND_CHECK_H_

#include <cstdint>
#include <map>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "sim/world.h"

namespace lockstep::sim {

class ResendCheck {
 public:
  // Observes one step of a node, and fails the run of `world` if a transfer is stuck.
  void OnStep(World& world, const Input& input, const State& state, const EffectSink& effects);

 private:
  // Counts the heartbeat replies of each follower since its last chunk was sent.
  std::map<NodeId, uint32_t> replies_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_RESEND_CHECK_H_
