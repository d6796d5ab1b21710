#include "extras/groups/sim/context.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::multi {

Context::Context(World& run, Tuning given) : StackContext(run), tuning(std::move(given)) {
  if (tuning.link_bytes != 0) {
    wires.SetBandwidth(tuning.link_bytes * 1'000'000 / world.scenario.election_timeout_micros);
  }
  world.counters.service.resize(kGoalNames.size());
  for (uint32_t server = 1; server <= world.scenario.servers; ++server) processes.push_back({server, 0});
}

void Context::Fail(std::string property, const GroupRecord& group, NodeId node, std::string_view evidence) {
  world.Fail(std::move(property), node, absl::StrCat("group ", group.id, ": ", std::string(evidence)));
}

GroupRecord* Context::FindRecord(GroupId group, uint32_t server) {
  if (const auto stranger = strangers.find({group, server}); stranger != strangers.end()) return stranger->second;
  const auto found = groups.find(group);
  return found == groups.end() ? nullptr : &found->second;
}

runtime::GroupSetOptions Context::OptionsOf(uint32_t server) const {
  runtime::GroupSetOptions options = tuning.process;
  options.id = processes[server - 1];
  options.listen_address = StackWires::Address(server);
  if (replicas_max != 0) options.replicas_max = replicas_max;
  for (const NodeId other : processes) {
    if (other != options.id) options.addresses[other] = StackWires::Address(other.number);
  }
  return options;
}

std::vector<GroupRecord*> Context::OpenGroups() {
  std::vector<GroupRecord*> open;
  for (auto& [id, group] : groups) {
    if (group.is_serving()) open.push_back(&group);
  }
  return open;
}

}  // namespace lockstep::sim::multi
