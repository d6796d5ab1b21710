#include "extras/groups/host/log_budget.h"

#include <algorithm>
#include <functional>

namespace lockstep::runtime {

// The estimate assumes that all entries have the same size.
uint64_t EstimateReleasableBytes(const State& state, uint64_t live_bytes) {
  const Index base = state.log.base_index();
  if (state.applied_index <= std::max(base, state.snapshot.last_included.index)) return 0;
  const uint64_t entry_bytes = live_bytes / (state.log.last_index() - base);
  const uint64_t applied = state.applied_index - base;
  uint64_t trailing_bytes = std::min(applied, state.options.snapshot_trailing_entries) * entry_bytes;
  if (state.options.snapshot_trailing_bytes != 0) {
    trailing_bytes = std::min(trailing_bytes, state.options.snapshot_trailing_bytes);
  }
  return applied * entry_bytes - trailing_bytes;
}

std::vector<GroupId> ChooseSnapshots(std::vector<ReleasableBytes> groups, uint64_t bytes_max) {
  uint64_t total = 0;
  for (const ReleasableBytes& group : groups) total += group.bytes;
  std::vector<GroupId> chosen;
  if (total <= bytes_max) return chosen;
  std::ranges::stable_sort(groups, std::greater<>(), &ReleasableBytes::bytes);
  for (const ReleasableBytes& group : groups) {
    if (total <= bytes_max / 2 || chosen.size() == kBudgetSnapshotsMax) break;
    chosen.push_back(group.group);
    total -= group.bytes;
  }
  return chosen;
}

}  // namespace lockstep::runtime
