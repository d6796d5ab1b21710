#include "cli/stacks/any_stack.h"

#include <array>

#include "cli/stacks/stacks.h"
#include "extras/groups/sim/simulation.h"
#include "server/sim/member/simulation.h"
#include "server/sim/service/disk_runner.h"
#include "sim/node_runner.h"
#include "sim/table_runner.h"

namespace lockstep::sim {

std::span<const LinkedStack> SelectableStacks() {
  static constexpr auto kStacks = std::to_array<LinkedStack>({
      {Stack::kCore, RunCoreOrFull},
      {Stack::kFull, RunWithTables},
      {Stack::kService, RunWithDiskEngine},
      {Stack::kMember, member::Simulate},
      {Stack::kMulti, multi::Simulate},
  });
  return kStacks;
}

RunResult RunAnyStack(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  return RunLinked(SelectableStacks(), scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
