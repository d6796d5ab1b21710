// This file chooses the groups that must take a snapshot when the shared log grows too large.
//
// A group's snapshot threshold bounds only its own entries, so a thousand groups could keep a thousand times that
// threshold in the log.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_LOG_BUDGET_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_LOG_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/state.h"
#include "extras/groups/host/group_set_options.h"

namespace lockstep::runtime {

// At most this many groups are told to take a snapshot at a time, so that snapshots do not occupy all background
// workers for long.
inline constexpr size_t kBudgetSnapshotsMax = 64;

struct ReleasableBytes {
  GroupId group = 0;
  uint64_t bytes = 0;
};

// Estimates how much of a replica's `live_bytes` in the shared log a snapshot would release now.
uint64_t EstimateReleasableBytes(const State& state, uint64_t live_bytes);

// Returns the groups that should take a snapshot, or none if snapshots of all `groups` together would release at
// most `bytes_max` of the log. The groups that release the most are chosen first, until the unchosen groups could
// release at most half of `bytes_max`.
std::vector<GroupId> ChooseSnapshots(std::vector<ReleasableBytes> groups, uint64_t bytes_max);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_LOG_BUDGET_H_
