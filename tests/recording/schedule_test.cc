// Checks that an interval of a cluster's recordings can be exported as a scenario file that runs in the simulator.
#include "sim/incident/schedule.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "sim/choices.h"
#include "sim/incident/finder.h"
#include "sim/incident/incident.h"
#include "sim/incident/story.h"
#include "sim/run.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/swarm.h"
#include "tests/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

// Exports the scenario as the command line does, and parses its text again.
absl::StatusOr<Script> ScheduleOf(uint64_t seed) {
  const std::vector<Fault> faults = {Fault::kLoss,  Fault::kDelay,       Fault::kPartition, Fault::kIsolateLeader,
                                     Fault::kCrash, Fault::kCrashLeader, Fault::kPause,     Fault::kTransfer};
  const Scenario scenario = DrawScenario(seed, {.stack = Stack::kFull, .faults = faults});
  Choices choices = Choices::Seeded(seed);
  RecordedRun recording(256 << 20);
  Run(scenario, choices, &recording);
  const std::vector<std::string> directories = recording.Save(::testing::TempDir() + "/schedule");
  auto incident = Incident::Open(directories);
  if (!incident.ok()) return incident.status();
  Story story([](const StoryLine&) {});
  Finder finder(story);
  incident->Run(finder);
  incident = Incident::Open(directories);
  Schedules schedules(*incident, finder.micros(), 1'000'000);
  incident->Run(schedules);
  const auto written = schedules.Write({});
  if (!written.ok()) return written.status();
  std::printf("seed %llu, %lld ms:\n%s", static_cast<unsigned long long>(seed),
              static_cast<long long>(written->schedule.until_micros() - written->schedule.from_micros()) / 1000,
              ToString(written->script).c_str());
  return ParseScript(ToString(written->script), "schedule");
}

// In these simulations, members crash several times per second, and each crash loses the end of a recording. About one
// scenario in nine therefore fails to reproduce the recorded outcome, and is not exported.
TEST(ScheduleTest, WhatHappenedPlaysInTheSimulator) {
  constexpr int kSeeds = 40;
  int written = 0;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const absl::StatusOr<Script> script = ScheduleOf(seed);
    if (!script.ok()) {
      std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed),
                  std::string(script.status().message()).c_str());
      continue;
    }
    const auto result = Play(*script, nullptr);
    ASSERT_TRUE(result.ok()) << result.status();
    EXPECT_TRUE(result->status.ok()) << result->status;
    EXPECT_FALSE(result->violation.has_value());
    ++written;
  }
  EXPECT_GE(written, kSeeds * 3 / 4);
}

}  // namespace
}  // namespace lockstep::sim
