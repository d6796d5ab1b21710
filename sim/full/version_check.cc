#include "sim/full/version_check.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "runtime/machine/sessions.h"
#include "sim/full/goals.h"

namespace lockstep::sim {

uint32_t VersionCheck::ReleaseOf(uint32_t server) const {
  if (world_.scenario.fault_ppm[Fault::kUpgrade] == 0) return 0;
  return Has(upgraded_, server) ? kNewRelease : kOldRelease;
}

void VersionCheck::OnProposed(const State& state, std::string_view command) {
  const uint32_t version = ReleaseOf(state.id.number);
  if (version == 0 || state.role != Role::kLeader) return;
  if (command == runtime::EncodeClusterVersion(kOldRelease))
    highest_proposed_ = std::max(highest_proposed_, kOldRelease);
  if (command != runtime::EncodeClusterVersion(kNewRelease)) return;
  highest_proposed_ = kNewRelease;
  for (const NodeId member : state.configuration().Members()) {
    if (!IsOutdated(member.number)) continue;
    return world_.Fail("ClusterVersionProp", state.id,
                       absl::StrCat("proposes version ", kNewRelease, ", but node ", ToString(member),
                                    " is a member and supports only ", ReleaseOf(member.number)));
  }
}

void VersionCheck::OnCommand(NodeId node, const runtime::Command& command) {
  const uint32_t version = command.cluster_version;
  const auto fail = [&](const std::string& why) {
    world_.Fail("ClusterVersionProp", node,
                absl::StrCat("applies index ", command.index, " with cluster version ", version, ", ", why));
  };
  if (version > ReleaseOf(node.number)) return fail("which it does not support");
  if (ReleaseOf(node.number) == 0) return;
  const auto at = versions_.try_emplace(command.index, version).first;
  if (at->second != version) return fail(absl::StrCat("but another node did so with ", at->second));
  if (at != versions_.begin() && std::prev(at)->second > version)
    return fail("but an earlier command had a higher one");
  if (version == kNewRelease) Reach(world_, NodeGoal::kVersionRaised);
}

}  // namespace lockstep::sim
