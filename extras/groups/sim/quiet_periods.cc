// This file implements the phases of Recovery during which the clients go on.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/sim/recovery.h"
#include "sim/disturbances.h"

namespace lockstep::sim::multi {

void Recovery::RunDisturbances() {
  Disturbances::Stack stack = nemesis_.MakeStack();
  stack.members = [this] {
    std::vector<Disturbances::Member> members;
    for (const GroupRecord* group : context_.OpenGroups()) {
      for (const NodeId voter : group->voters) {
        members.push_back({group->id, voter.number});
        const runtime::Group* const replica = hosts_[voter.number - 1].FindWorking(group->id);
        if (replica == nullptr) continue;
        members.back().state = &replica->state();
        members.back().estimates = {replica->headway().latency_micros, replica->headway().timeout_micros};
      }
    }
    return members;
  };
  stack.tend = [this]() -> std::string {
    if (std::ranges::any_of(hosts_, &Host::is_damaged)) return "mishandled files have not been put back";
    return operator_.DescribePending().value_or("");
  };
  if (context_.tuning.placement.balances_leaders) stack.find_imbalance = [this] { return FindImbalance(); };
  stack.hand_over = [this](GroupId group, uint32_t leader) { Nemesis::HandOver(hosts_[leader - 1], group); };
  stack.moves_leaders = context_.tuning.placement.balances_leaders;
  Disturbances(world_, context_.wires, std::move(stack)).Run();
}

bool Recovery::KeepLoadUntilLevel() {
  for (const GroupRecord* group : context_.OpenGroups()) {
    Await(absl::StrCat("group ", group->id, " catches up while clients go on"),
          [this, group, index = group->checks().monitor.committed_index()]() -> std::string {
            for (const NodeId voter : group->voters) {
              const runtime::Group* const replica = hosts_[voter.number - 1].FindWorking(group->id);
              if (group->is_serving() && (replica == nullptr || replica->state().applied_index < index))
                return absl::StrCat(ToString(voter), " has not applied entry ", index);
            }
            return "";
          });
  }
  return Finish("CatchesUpUnderLoad");
}

}  // namespace lockstep::sim::multi
