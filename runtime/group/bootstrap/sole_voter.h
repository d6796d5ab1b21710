// This file tells whether a node can form a quorum alone.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_SOLE_VOTER_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_SOLE_VOTER_H_

#include "core/state.h"

namespace lockstep::runtime {

// Returns true if the node with `state` is the only voter, and no change of the members is under way.
inline bool IsSoleVoter(const State& state) {
  const Configuration& configuration = state.configuration();
  return configuration.voters.size() == 1 && configuration.voters.contains(state.id) && !configuration.joint();
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_SOLE_VOTER_H_
