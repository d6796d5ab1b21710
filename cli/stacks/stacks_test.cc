#include "cli/stacks/stacks.h"

#include <array>
#include <cstdint>
#include <set>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

TEST(StacksTest, EachNamedStackHasItsDescription) {
  for (const StackInfo& stack : AllStacks()) {
    EXPECT_EQ(InfoNamed(stack.name()), &stack);
    EXPECT_EQ(&InfoOf(DrawScenario(1, {.stack = stack.id})), &stack);
  }
  EXPECT_STREQ(ToString(static_cast<Stack>(AllStacks().size())), "");
  EXPECT_EQ(InfoNamed("no such"), nullptr);
}

TEST(StacksTest, TheClusterSizesAreThoseThatSeedsDraw) {
  for (const StackInfo& stack : AllStacks()) {
    // A user's program declares its own processes.
    if (stack.runs_users_program) continue;
    std::set<uint32_t> sizes;
    for (uint64_t seed = 1; seed <= 500; ++seed) sizes.insert(DrawScenario(seed, {.stack = stack.id}).servers);
    EXPECT_EQ(absl::StrCat(*sizes.begin(), " to ", *sizes.rbegin()), stack.cluster_sizes) << stack.name();
  }
}

RunResult RunSevenSteps(const Scenario&, Choices&, Observer*, const Checks&) { return {.steps = 7}; }

TEST(StacksTest, OnlyALinkedStackRuns) {
  const std::array stacks = {LinkedStack{Stack::kMulti, RunSevenSteps}};
  Choices choices = Choices::Seeded(1);
  EXPECT_EQ(RunLinked(stacks, {.stack = Stack::kMulti}, choices, nullptr, {}).steps, 7u);
  const RunResult refused = RunLinked(stacks, {.stack = Stack::kMember}, choices, nullptr, {});
  EXPECT_EQ(refused.violation.value_or(Violation()).evidence, "this program does not link the member stack");
}

}  // namespace
}  // namespace lockstep::sim
