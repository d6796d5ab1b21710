// LeadsMajority tells a working leader from one that has not yet noticed that it is alone.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_MAJORITY_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_MAJORITY_H_

#include <cstdint>

#include "runtime/driver/driver.h"
#include "runtime/group/group.h"

namespace lockstep::runtime {

// Returns true if `group` leads, and a majority of its voters respond.
inline bool LeadsMajority(const Group& group) {
  const State& state = group.state();
  if (state.role != Role::kLeader || !group.has_driver() || !group.driver()->stopped().ok()) return false;
  return state.configuration().QuorumValue([&](NodeId voter) -> uint64_t {
    return voter == state.id || group.driver()->peer_activity().IsResponsive(voter) ? 1 : 0;
  }) != 0;
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_MAJORITY_H_
