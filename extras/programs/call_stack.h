// A CallStack tells a report which of the user's functions a thread is in. Its addresses depend on the build and on the
// computer, so they must not reach a run's digest or its trace.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_CALL_STACK_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_CALL_STACK_H_

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace lockstep::sim::app {

struct CallStack {
  // Returns the stack of the calling thread or fiber.
  static CallStack Capture();

  friend bool operator<(const CallStack& a, const CallStack& b) {
    return std::ranges::lexicographical_compare(a.frames, b.frames);
  }

  std::array<void*, 48> frames = {};  // The innermost return address is the first, and unused ones are null.
};

struct TitledStack {
  std::string title;
  CallStack stack;
};

// Returns the titles with a line for each function outside the simulator, and the command that finds source lines.
std::string DescribeStacks(const std::vector<TitledStack>& stacks);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_CALL_STACK_H_
