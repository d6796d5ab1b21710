#include "cli/stacks/stacks.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>

#include "core/check.h"
#include "extras/adapters/stack_info.h"
#include "extras/groups/sim/stack_info.h"
#include "extras/programs/stack_info.h"
#include "server/sim/member/stack_info.h"
#include "server/sim/service/stack_info.h"
#include "sim/core/stack_info.h"
#include "sim/full/stack_info.h"

namespace lockstep::sim {

std::span<const StackInfo> AllStacks() {
  // The table is never destroyed, because a thread of a campaign may still run when the process exits.
  static const auto* const stacks =
      new std::array{DescribeCoreStack(),  DescribeFullStack(),        DescribeServiceStack(), DescribeMemberStack(),
                     DescribeMultiStack(), DescribeApplicationStack(), DescribeAdapterStack()};
  return *stacks;
}

const StackInfo& InfoOf(Stack stack) {
  const auto index = static_cast<size_t>(stack);
  LOCKSTEP_CHECK(index < AllStacks().size() && AllStacks()[index].id == stack);
  return AllStacks()[index];
}

const StackInfo& AdapterStack() { return InfoOf(Stack::kAdapter); }

const StackInfo* InfoNamed(std::string_view name) {
  const std::optional<Stack> stack = StackNamed(name);
  return stack.has_value() ? &InfoOf(*stack) : nullptr;
}

RunResult RunLinked(std::span<const LinkedStack> stacks, const Scenario& scenario, Choices& choices, Observer* observer,
                    const Checks& checks) {
  const auto linked = std::ranges::find(stacks, scenario.stack, &LinkedStack::id);
  return linked == stacks.end() ? RefuseStack(scenario.stack) : linked->run(scenario, choices, observer, checks);
}

}  // namespace lockstep::sim
