// These functions find the description of a stack, and run a scenario on the stacks that a program links.
#ifndef LOCKSTEP_CLI_STACKS_STACKS_H_
#define LOCKSTEP_CLI_STACKS_STACKS_H_

#include <span>
#include <string_view>

#include "sim/stack_info.h"

namespace lockstep::sim {

// A program simulates this stack unless it is told otherwise.
inline constexpr Stack kDefaultStack = Stack::kFull;

// Returns every stack, in the order of the enumeration.
std::span<const StackInfo> AllStacks();

const StackInfo& InfoOf(Stack stack);
inline const StackInfo& InfoOf(const Scenario& scenario) { return InfoOf(scenario.stack); }

// Returns the stack that --adapter selects.
const StackInfo& AdapterStack();

// Returns null if this build has no stack of that name.
const StackInfo* InfoNamed(std::string_view name);

// Runs `scenario` on its stack. If that is not among `stacks`, the result is the violation UnsupportedStack.
RunResult RunLinked(std::span<const LinkedStack> stacks, const Scenario& scenario, Choices& choices, Observer* observer,
                    const Checks& checks);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_CLI_STACKS_STACKS_H_
