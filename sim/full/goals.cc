#include "sim/full/goals.h"

#include "sim/world.h"

namespace lockstep::sim {

void Reach(World& world, NodeGoal goal) {
  if (world.scenario.stack != Stack::kFull) return;
  world.counters.service.resize(kNodeGoalNames.size());
  ++world.counters.service[static_cast<size_t>(goal)];
}

}  // namespace lockstep::sim
