// Checks that an interval of a cluster's recordings can be exported as a scenario file that runs in the simulator.
#include "sim/incident/schedule.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "sim/choices.h"
#include "sim/incident/finder.h"
#include "sim/incident/incident.h"
#include "sim/incident/story.h"
#include "sim/run.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/swarm.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

// Exports a scenario as the command line does, parses its text again, and expects it to pass. Unless `may_halve` is
// true, it also expects the scenario to cover the whole interval.
absl::Status Export(const std::vector<std::string>& paths, int64_t micros, int64_t length_micros,
                    bool may_halve = false) {
  auto incident = Incident::Open(paths);
  if (!incident.ok()) return incident.status();
  Schedules schedules(*incident, micros, length_micros);
  incident->Run(schedules);
  const auto written = schedules.Write({});
  if (!written.ok()) return written.status();
  EXPECT_TRUE(written->purpose.starts_with("This is no regression test")) << written->purpose;
  EXPECT_TRUE(may_halve || written->schedule.until_micros() == micros + length_micros / 2) << "at " << micros;
  const absl::StatusOr<Script> script = ParseScript(ToString(written->script), "schedule");
  if (!script.ok()) return script.status();
  const absl::StatusOr<PlayResult> result = Play(*script, nullptr);
  if (!result.ok()) return result.status();
  EXPECT_FALSE(result->violation.has_value());
  EXPECT_TRUE(result->status.ok()) << result->status;
  return absl::OkStatus();
}

// Returns the time that the command line selects by default.
int64_t DefaultMicros(const std::vector<std::string>& paths) {
  auto incident = Incident::Open(paths);
  EXPECT_TRUE(incident.ok()) << incident.status();
  Story story([](const StoryLine&) {});
  Finder finder(story);
  if (incident.ok()) incident->Run(finder);
  return finder.micros();
}

std::vector<std::string> Kept(const std::string& name, int members) {
  std::vector<std::string> paths;
  for (int member = 1; member <= members; ++member) {
    paths.push_back("tests/sim/recording/kept/" + name + std::to_string(member) + ".recording");
  }
  return paths;
}

// In these simulations, members crash several times per second, and each crash loses the end of a recording. Some
// intervals therefore have too many unrecorded steps, and only a part of them is exported.
TEST(ScheduleTest, WhatHappenedPlaysInTheSimulator) {
  const std::vector<Fault> faults = {Fault::kLoss,  Fault::kDelay,       Fault::kPartition, Fault::kIsolateLeader,
                                     Fault::kCrash, Fault::kCrashLeader, Fault::kPause,     Fault::kTransfer};
  int uneventful = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Choices choices = Choices::Seeded(seed);
    RecordedRun recording(256 << 20);
    Scenario scenario = DrawScenario(seed, {.stack = Stack::kFull, .faults = faults});
    scenario.keeps_default_settings = true;
    lockstep::sim::Run(scenario, choices, &recording);
    const std::vector<std::string> paths = recording.Save(::testing::TempDir() + "/schedule");
    const absl::Status status = Export(paths, DefaultMicros(paths), 1'000'000, /*may_halve=*/true);
    uneventful += absl::IsNotFound(status) ? 1 : 0;
    EXPECT_TRUE(status.ok() || absl::IsNotFound(status)) << "seed " << seed << ": " << status;
  }
  EXPECT_LE(uneventful, 2) << "too many intervals have no election to export";
}

TEST(ScheduleTest, AKilledLeaderIsExportedWithAnyInterval) {
  for (const std::string name : {"kill", "night"}) {
    const std::vector<std::string> paths = Kept(name, 3);
    for (const int64_t seconds : {1, 2, 4, 64}) {
      const absl::Status status = Export(paths, DefaultMicros(paths), seconds * 1'000'000);
      EXPECT_TRUE(status.ok()) << name << ", " << seconds << " s: " << status;
    }
  }
}

// The recordings have kills, pauses, the loss of a majority, and the replacement of a member.
TEST(ScheduleTest, EveryPartOfANightOfOutagesIsExported) {
  constexpr int64_t kFirstMicros = 1'798'315'436'300'000;  // This is 2026-12-26 20:03:56.3 UTC.
  const std::vector<std::string> paths = Kept("outages", 4);
  for (int64_t second = 0; second <= 100; second += 4) {
    const absl::Status status = Export(paths, kFirstMicros + second * 1'000'000, 4'000'000);
    EXPECT_TRUE(status.ok()) << "second " << second << ": " << status;
  }
}

constexpr int64_t kElectionMicros = RecordedRun::kEpochMicros + 10'000'000;

// Records an election at that time. 1.5 s later, a follower returns without its data, which is no bug of the core.
std::vector<std::string> RecordLostDisk() {
  const Script script = ParseScript(R"(
nodes 3
timeout 1
settle
time 5000000
heartbeat 1
settle
time 5000000
transfer 1 2
settle
time 1500000
heartbeat 2
settle
crash 3
lose-disk 3 unsafe
restart 3
)",
                                    "lost disk")
                            .value();
  RecordedRun recording(256 << 20);
  for (uint32_t member = 1; member <= 3; ++member) recording.SetClocks(member, {});
  EXPECT_TRUE(Play(script, &recording).value().status.ok());
  return recording.Save(::testing::TempDir() + "/lost-disk");
}

// Around the election, the halves of the interval lack the violation, and would give a file that passes.
TEST(ScheduleTest, AViolationThatIsNotReproducedGivesNoFile) {
  const std::vector<std::string> paths = RecordLostDisk();
  for (const int64_t micros : {DefaultMicros(paths), kElectionMicros}) {
    const absl::Status status = Export(paths, micros, 4'000'000);
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_TRUE(absl::StrContains(status.message(), "does not reproduce the violation")) << status;
    EXPECT_TRUE(absl::StrContains(status.message(), "keep the recordings")) << status;
  }
}

TEST(ScheduleTest, AnIntervalBesideAViolationNamesItsTime) {
  const std::vector<std::string> paths = RecordLostDisk();
  Incident incident = Incident::Open(paths).value();
  Schedules schedules(incident, kElectionMicros, 2'000'000);
  incident.Run(schedules);
  const auto written = schedules.Write({});
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_TRUE(written->purpose.starts_with("This is no regression test")) << written->purpose;
  EXPECT_TRUE(written->purpose.contains("--at=\"" + TimeText(DefaultMicros(paths)))) << written->purpose;
}

}  // namespace
}  // namespace lockstep::sim
