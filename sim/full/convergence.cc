#include "sim/full/convergence.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "sim/wires.h"

namespace lockstep::sim {
namespace {

using Nodes = std::vector<StackNode*>;

const ConfigurationEntry& CommittedConfiguration(const State& state) {
  return state.log.ConfigurationAt(state.commit_index);
}

std::string MissingRemovalNotice(StackNode& node, const Nodes& live) {
  const State& state = node.state();
  std::optional<Index> member_at;
  for (const auto& [index, configuration] : state.log.configurations()) {
    if (configuration.IsMember(state.id)) member_at = index;
  }
  // A node that still knows a leader does not ask its peers whether it has been removed, so it is not checked.
  if (!member_at.has_value() || state.leader != kNoNode || !node.group().status().removed.ok()) return "";
  for (const StackNode* other : live) {
    const auto& [index, configuration] = CommittedConfiguration(other->state());
    const bool knows = index > *member_at && !configuration.IsMember(state.id);
    if (!knows || !state.configuration().IsMember(other->id())) continue;
    return absl::StrCat("node ", ToString(state.id), " has not been told of its removal at index ", index,
                        ", which node ", ToString(other->id()), " knows");
  }
  return "";
}

std::string WrongClientAddresses(StackNode& node, const Nodes& members) {
  const std::vector<std::string> told = node.group().member_client_addresses();
  for (const StackNode* other : members) {
    const std::string address = other->announced_client_address();
    if (address.empty() || std::ranges::contains(told, address)) continue;
    return absl::StrCat("node ", ToString(node.id()), " does not tell its clients that node ", ToString(other->id()),
                        " is at ", address);
  }
  const NodeSet ids = node.state().configuration().Members();
  for (const std::string& address : told) {
    const auto has_it = [&address](NodeId id) { return address.starts_with(StackWires::ClientAddress(id.number)); };
    if (std::any_of(ids.begin(), ids.end(), has_it)) continue;
    return absl::StrCat("node ", ToString(node.id()), " tells its clients of ", address,
                        ", which is not a member's address");
  }
  return "";
}

std::string MissingAtMember(StackNode& node, const Nodes& members) {
  if (!node.group().status().removed.ok()) {
    return absl::StrCat("node ", ToString(node.id()), " is a member, but its status says that it was removed");
  }
  for (const NodeId member : node.state().configuration().Members()) {
    const std::string known = node.group().peers().AddressOf(member);
    if (known == StackWires::Address(member.number)) continue;
    return absl::StrCat("node ", ToString(node.id()), " looks for node ", ToString(member), " at '", known, "'");
  }
  return WrongClientAddresses(node, members);
}

}  // namespace

std::string MissingConvergence(const Nodes& nodes, ServerSet healthy) {
  Nodes live;
  const ConfigurationEntry* newest = nullptr;
  for (StackNode* node : nodes) {
    if (!node->up() || !Has(healthy, node->id().number)) continue;
    live.push_back(node);
    const ConfigurationEntry& committed = CommittedConfiguration(node->state());
    if (newest == nullptr || committed.index > newest->index) newest = &committed;
  }
  // Only members that have the newest configuration are checked here. The liveness phase, which follows the faults,
  // checks that every member receives that configuration.
  Nodes members;
  for (StackNode* node : live) {
    const State& state = node->state();
    const bool is_current =
        state.log.configuration().index <= state.commit_index && state.commit_index >= newest->index;
    if (is_current && state.configuration().IsMember(node->id())) members.push_back(node);
  }
  for (StackNode* node : live) {
    if (std::string missing = MissingRemovalNotice(*node, live); !missing.empty()) return missing;
  }
  for (StackNode* node : members) {
    if (std::string missing = MissingAtMember(*node, members); !missing.empty()) return missing;
  }
  return "";
}

}  // namespace lockstep::sim
