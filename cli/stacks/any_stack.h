// This file links every stack that --stack can select. It is separate from stacks.h, so that only the programs that
// need the server and the groups link them.
#ifndef LOCKSTEP_CLI_STACKS_ANY_STACK_H_
#define LOCKSTEP_CLI_STACKS_ANY_STACK_H_

#include <span>

#include "sim/run.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

std::span<const LinkedStack> SelectableStacks();

// Runs a scenario of any of those stacks.
RunResult RunAnyStack(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                      const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_CLI_STACKS_ANY_STACK_H_
