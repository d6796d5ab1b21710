// These tests inject one long fault into simulated nodes, whose clocks are wrong, and compare it with what their
// recordings alone reveal.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "sim/incident/story.h"
#include "tests/sim/recording/faulted_run.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

struct Diagnosed {
  std::map<uint32_t, WrongClocks> clocks;
  std::vector<Trouble> causes;  // Their times count from the beginning of the run.
  std::vector<ClockFinding> findings;
  std::vector<EarlyEnd> early_ends;
  int64_t leaderless_micros = 0;
  std::string headline;
};

// Every member of every run has wrong clocks, and at least one of them jumps.
Diagnosed Diagnose(const Scenario& scenario, const LongFault& fault) {
  Diagnosed result;
  Choices draws = Choices::Seeded(scenario.seed + (uint64_t{1} << 32));
  RecordedRun recording(256 << 20, kTimeout, scenario.heartbeat_micros);
  for (uint32_t number = 1; number <= scenario.servers; ++number) {
    result.clocks[number] = WrongClocks::Draw(draws, 5 * kTimeout, 35 * kTimeout);
    if (number != scenario.seed % 3 + 1 && draws.Below(2) == 0) result.clocks[number].jump_micros = 0;
    recording.SetClocks(number, result.clocks[number]);
  }
  EXPECT_EQ(RunWithFault(scenario, fault, recording), "") << scenario.seed;
  int64_t begin = INT64_MAX;
  Story story([&begin](const StoryLine& line) { begin = std::min(begin, line.time_micros); });
  EXPECT_EQ(Incident::Open(recording.Save(testing::TempDir() + "/diagnosis")).value().Run(story).differences, 0u);
  begin -= recording.first_start_micros();
  result.causes = story.diagnosis().causes();
  for (Trouble& cause : result.causes) {
    cause.period.from_micros -= begin;
    cause.period.until_micros -= begin;
  }
  result.findings = story.background().clocks;
  for (ClockFinding& finding : result.findings) finding.from_micros -= begin;
  result.early_ends = story.background().early_ends;
  for (const Pause& outage : story.outages()) result.leaderless_micros += outage.micros();
  result.headline = story.headline().cause;
  return result;
}

std::string Listed(const std::vector<Trouble>& causes) {
  std::string text;
  for (const Trouble& cause : causes)
    absl::StrAppend(&text, " [", cause.period.from_micros, ": ", TroubleText(cause, {}), "]");
  return text;
}

bool NamesOnly(const std::vector<Trouble>& causes, const LongFault& fault) {
  return causes.size() == 1 && causes[0].kind == fault.kind && causes[0].member.number == fault.server &&
         std::abs(causes[0].period.from_micros - fault.from) <= 4 * kTimeout &&
         std::abs(causes[0].period.until_micros - fault.until) <= 4 * kTimeout;
}

// A diagnosis is right if it names nothing else, and each end of its period is within four election timeouts.
TEST(DiagnosisTest, NamesTheKindTheMemberAndThePeriodOfOneLongFault) {
  constexpr std::array kKinds = {TroubleKind::kDown,        TroubleKind::kPaused,   TroubleKind::kLostLink,
                                 TroubleKind::kStalledDisk, TroubleKind::kSlowDisk, TroubleKind::kDiskError};
  constexpr int kSeeds = 500;
  int right = 0;
  std::string wrong;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Scenario scenario = QuietScenario(seed);
    Choices draws = Choices::Seeded(~seed);
    LongFault fault{kKinds[seed % kKinds.size()], 1 + static_cast<uint32_t>(draws.Below(scenario.servers))};
    // A full disk has no effect until the log has used up the space that it has reserved.
    if (fault.kind == TroubleKind::kDiskError) scenario.command_bytes_max = 16 << 10;
    fault.peers = ~Only(fault.server);
    fault.from = draws.Between(6 * kTimeout, 10 * kTimeout);
    fault.until = fault.from + draws.Between(15 * kTimeout, 25 * kTimeout);
    const Diagnosed diagnosed = Diagnose(scenario, fault);
    const std::vector<Trouble>& causes = diagnosed.causes;
    EXPECT_TRUE(diagnosed.early_ends.empty()) << seed;
    if (NamesOnly(causes, fault)) {
      ++right;
    } else {
      absl::StrAppend(&wrong, "seed ", seed, ": ", ToString(*fault.kind), " at ", fault.server, " from ", fault.from,
                      " for ", DurationText(fault.until - fault.from), ":", Listed(causes), "\n");
    }
  }
  RecordProperty("right", right);
  RecordProperty("wrong", wrong);
  EXPECT_GE(right, kSeeds * 95 / 100) << wrong;
}

// Expects that each jump is reported once, and that each reported skew is the true one at the beginning of its period
// or, if it varies, at some time.
void ExpectTrueClockFindings(const Diagnosed& diagnosed, int64_t slack) {
  std::map<uint32_t, int> jumps;
  int skews = 0;
  for (const ClockFinding& finding : diagnosed.findings) {
    SCOPED_TRACE(ClockText(finding, {}));
    ASSERT_NE(finding.kind, ClockFinding::Kind::kUnaligned);
    const WrongClocks& own = diagnosed.clocks.at(finding.member.number);
    if (finding.kind == ClockFinding::Kind::kJump) {
      ++jumps[finding.member.number];
      EXPECT_NEAR(finding.micros, own.jump_micros, slack);
      EXPECT_NEAR(finding.from_micros, own.jump_at_micros, kTimeout);
      continue;
    }
    ++skews;
    const WrongClocks& peer = diagnosed.clocks.at(finding.peer.number);
    const int64_t jumped = jumps[finding.member.number] > 0 ? own.jump_micros : 0;
    const int64_t error = own.offset_micros + jumped - peer.offset_micros - finding.micros;
    const int64_t drifted = 42'000;  // Two clocks run apart by at most this much in a run.
    EXPECT_LE(std::min(std::abs(error), std::abs(error - peer.jump_micros)), slack + drifted);
  }
  for (const auto& [number, clocks] : diagnosed.clocks)
    EXPECT_EQ(jumps[number], clocks.jump_micros != 0 ? 1 : 0) << number;
  EXPECT_GT(skews, 0);
}

TEST(DiagnosisTest, BlamesOnlyTheClocksWithoutAnotherFaultEvenOnSlowerHardware) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    Scenario scenario = QuietScenario(seed);
    scenario.steady_slow_disks = scenario.steady_far_servers = UINT32_MAX;
    scenario.steady_sync_micros = seed % 2 == 0 ? kTimeout / 20 : 0;
    scenario.steady_link_micros = seed % 3 == 0 ? kTimeout / 10 : 0;
    SCOPED_TRACE(seed);
    const Diagnosed diagnosed = Diagnose(scenario, {});
    EXPECT_EQ(Listed(diagnosed.causes), "");
    EXPECT_EQ(diagnosed.leaderless_micros, 0);
    EXPECT_NE(diagnosed.headline.find("locks were wrong"), std::string::npos) << diagnosed.headline;
    ExpectTrueClockFindings(diagnosed, /*slack=*/30'000 + scenario.steady_link_micros);
  }
}

TEST(DiagnosisTest, ALeaderThatWaitsForDistantFollowersIsNotThrottled) {
  Scenario scenario = QuietScenario(5);  // This run has leases.
  scenario.steady_far_servers = UINT32_MAX;
  scenario.steady_link_micros = kTimeout / 6;
  scenario.think_time_max_micros = 20 * kTimeout;
  EXPECT_EQ(Listed(Diagnose(scenario, {}).causes), "");
}

TEST(DiagnosisTest, TellsRepeatedPausesAsOnePeriodAndBlamesNoDisk) {
  constexpr int kSeeds = 40;
  int right = 0;
  std::string wrong;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Scenario scenario = QuietScenario(seed);
    scenario.fault_interval_micros = kTimeout / 100;
    scenario.think_time_max_micros = kTimeout / 20;
    const LongFault fault{.kind = TroubleKind::kThrottled,
                          .server = 1 + static_cast<uint32_t>(seed % 3),
                          .from = 8 * kTimeout,
                          .until = 24 * kTimeout,
                          .cycle = 40 + static_cast<int64_t>(6 * seed)};
    scenario.safety_micros = 32 * kTimeout;
    const std::vector<Trouble> causes = Diagnose(scenario, fault).causes;
    right += NamesOnly(causes, fault) ? 1 : 0;
    if (!NamesOnly(causes, fault)) absl::StrAppend(&wrong, "seed ", seed, ":", Listed(causes), "\n");
  }
  RecordProperty("right", right);
  EXPECT_GE(right, kSeeds * 95 / 100) << wrong;
}

}  // namespace
}  // namespace lockstep::sim
