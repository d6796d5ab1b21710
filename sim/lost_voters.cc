#include "sim/lost_voters.h"

#include <algorithm>

namespace lockstep::sim {

void LostVoters::Observe() {
  for (const Server& server : servers_) {
    for (NodeId former{server.id().number, 0}; former != server.id(); ++former.incarnation)
      lost_micros_.try_emplace(former, world_.now);
  }
}

bool LostVoters::HadMajority(const NodeSet& voters, int64_t micros) const {
  const auto was_there = [&](NodeId voter) { return !lost_micros_.contains(voter) || lost_micros_.at(voter) > micros; };
  return 2 * static_cast<size_t>(std::ranges::count_if(voters, was_there)) > voters.size();
}

std::string LostVoters::FindWrongChange() const {
  // A node's last messages may be held up by a cut and then delayed, and the leader remembers them for a timeout.
  const int64_t echo_micros = world_.scenario.fault_duration_max_micros + 6 * world_.scenario.pace_micros();
  for (const Server& server : servers_) {
    const Configuration* before = nullptr;
    for (const auto& [index, after] : server.log().configurations()) {
      for (const auto& [number, asked_micros] : world_.change_asked_micros) {
        const auto votes = [number = number](const Configuration& in) {
          return std::ranges::count(in.voters, number, &NodeId::number);
        };
        // As in etcd, a sole voter accepts any second one.
        if (before == nullptr || before->voters.size() < 2 || votes(*before) == votes(after)) continue;
        if (HadMajority(after.voters, asked_micros - echo_micros)) continue;
        return "the change from " + ToString(*before) + " to " + ToString(after) +
               " should have been refused, because too many of its voters had long been lost";
      }
      before = &after;
    }
  }
  return "";
}

}  // namespace lockstep::sim
