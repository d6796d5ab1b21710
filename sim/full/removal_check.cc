#include "sim/full/removal_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "sim/full/goals.h"

namespace lockstep::sim {

void RemovalCheck::OnState(const State& state) {
  for (const auto& [index, configuration] : state.log.configurations()) {
    if (index <= state.commit_index && !committed_.contains(index)) committed_[index] = configuration.Members();
    if (!configuration.IsMember(state.id)) continue;
    Index& joined = joined_.try_emplace(state.id, index).first->second;
    joined = std::min(joined, index);
  }
}

void RemovalCheck::OnRemoved(NodeId node) {
  const auto joined = joined_.find(node);
  if (joined == joined_.end()) {
    return world_.Fail("RemovalNoticeTrueProp", node, "was told of its removal, but has never been a member");
  }
  const auto lacks_it = [node](const auto& entry) { return !entry.second.contains(node); };
  if (std::any_of(committed_.upper_bound(joined->second), committed_.end(), lacks_it)) {
    return Reach(world_, NodeGoal::kRemovalNoticed);
  }
  world_.Fail("RemovalNoticeTrueProp", node,
              absl::StrCat("was told of its removal, but it joined at index ", joined->second,
                           " and no later committed configuration lacks it"));
}

}  // namespace lockstep::sim
