#include "sim/multi/context.h"

#include <utility>

namespace lockstep::sim::multi {

Context::Context(World& run) : StackContext(run), tuning(DrawTuning(run.choices, run.scenario)) {
  world.counters.service.resize(kGoalNames.size());
  for (uint32_t server = 1; server <= world.scenario.servers; ++server) processes.push_back({server, 0});
}

void Context::Fail(std::string property, const GroupRecord& group, NodeId node, std::string_view evidence) {
  group.Fail(world, std::move(property), node, std::string(evidence));
}

std::vector<GroupRecord*> Context::OpenGroups() {
  std::vector<GroupRecord*> open;
  for (auto& [id, group] : groups) {
    if (group.is_open && !group.is_destroyed) open.push_back(&group);
  }
  return open;
}

}  // namespace lockstep::sim::multi
