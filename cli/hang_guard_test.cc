#include "cli/hang_guard.h"

#include <gtest/gtest.h>

#include <ctime>

#include "sim/choices.h"

namespace lockstep::cli {
namespace {

void ComputeUnderGuard(bool draws, std::clock_t cpu_seconds) {
  const auto compute = [=](const sim::Scenario&, sim::Choices& choices, sim::Observer*, const sim::Checks&) {
    for (const std::clock_t end = std::clock() + cpu_seconds * CLOCKS_PER_SEC; std::clock() < end;) {
      if (draws) choices.Bits();
    }
    return sim::RunResult();
  };
  sim::Choices choices = sim::Choices::Seeded(1);
  GuardAgainstHangs(compute, /*cpu_millis=*/300)({.seed = 17}, choices, nullptr, {});
  std::_Exit(0);
}

TEST(HangGuardDeathTest, NamesTheSeedOfACrash) {
  const auto crash = [](const sim::Scenario&, sim::Choices&, sim::Observer*, const sim::Checks&) -> sim::RunResult {
    std::abort();
  };
  sim::Choices choices = sim::Choices::Seeded(1);
  EXPECT_DEATH(GuardAgainstHangs(crash, /*cpu_millis=*/300)({.seed = 17}, choices, nullptr, {}), "seed 17 crashes");
}

TEST(HangGuardDeathTest, EndsOnlyARunThatMakesNoProgress) {
  EXPECT_EXIT(ComputeUnderGuard(/*draws=*/false, 60), testing::ExitedWithCode(1), "seed 17 runs in an endless loop");
  EXPECT_EXIT(ComputeUnderGuard(/*draws=*/true, 1), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace lockstep::cli
