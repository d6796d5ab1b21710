// Checks that, for each planted bug in examples/inodes/mistakes.h, the first failing trace shrinks to under 40 events.
//
// The shrinker's budget is a number of sequential simulations instead of a time, so the result is the same on every
// host. The environment variable SHRINK_RUNS raises the budget.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "examples/inodes/mistakes.h"
#include "sim/own/modelled_application.h"
#include "sim/shrink/draws.h"
#include "sim/shrink/events.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kRuns = 20'000;
constexpr uint64_t kEventsMax = 40;

std::optional<FailingRun> FirstFailure(const Runner& run) {
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kFull, .allows_calm = false});
    Choices choices = Choices::Seeded(seed);
    choices.Record();
    const RunResult result = run(scenario, choices, nullptr, {});
    if (!result.violation.has_value()) continue;
    return FailingRun{scenario, choices.recorded(), *result.violation, result.steps, EventsOf(result), 0};
  }
  return std::nullopt;
}

template <typename Machine>
class ShrinkInodesTest : public testing::Test {};
using Mistakes =
    testing::Types<inodes::ForgetsAField, inodes::WritesInHashOrder, inodes::ReadsTheClock, inodes::RenamesInTwoSteps,
                   inodes::AnswersFromBeforeTheSnapshot, inodes::FreezesNothing, inodes::KeepsTheOldState,
                   inodes::MakesWhatIsAskedFor, inodes::TurnsRepliesRound, inodes::Throws>;
TYPED_TEST_SUITE(ShrinkInodesTest, Mistakes);

TYPED_TEST(ShrinkInodesTest, ARunThatPeopleCanRead) {
  using Clock = std::chrono::steady_clock;
  ShrinkOptions options;
  options.run = RunnerOf(inodes::With<TypeParam>());
  const std::optional<FailingRun> failing = FirstFailure(options.run);
  ASSERT_TRUE(failing.has_value());
  const auto begin = Clock::now();
  const char* const runs = std::getenv("SHRINK_RUNS");
  options.runs_max = runs == nullptr ? kRuns : std::strtoull(runs, nullptr, 10);
  const FailingRun shrunk = ShrinkDraws(*failing, options);
  std::printf("%s: %llu events, %llu steps; now %llu events, %llu steps, %u servers, %llu runs, %.1f s\n",
              shrunk.violation.property.c_str(), static_cast<unsigned long long>(failing->events),
              static_cast<unsigned long long>(failing->steps), static_cast<unsigned long long>(shrunk.events),
              static_cast<unsigned long long>(shrunk.steps), shrunk.scenario.servers,
              static_cast<unsigned long long>(shrunk.runs),
              std::chrono::duration<double>(Clock::now() - begin).count());
  EXPECT_LT(shrunk.events, kEventsMax);
}

}  // namespace
}  // namespace lockstep::sim
