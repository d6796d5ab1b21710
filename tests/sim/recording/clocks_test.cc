// These tests check what is concluded from recordings whose clocks are wrong: no false order, and every proved one.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "runtime/timing/recorded_notes.h"
#include "sim/incident/answers.h"
#include "sim/incident/collapse.h"
#include "sim/incident/story.h"
#include "sim/run.h"
#include "sim/swarm.h"
#include "tests/sim/recording/faulted_run.h"
#include "tests/sim/recording/recorded_run.h"
#include "traces/frame.h"
#include "traces/recording_reader.h"

namespace lockstep::sim {
namespace {

// In a Ticker's run, each step answers a read whose revision is the true time. No history is tighter: if any two of
// these responses are put in the wrong order, they contradict each other.
class Ticker final : public Observer {
 public:
  // One member answers nothing but a single read, which is stale. Only another member's responses can reveal that.
  struct StaleRead {
    uint32_t member = 0;
    int64_t at_micros = 0;
    int64_t age_micros = 0;
  };

  explicit Ticker(const Scenario& scenario, const std::function<void(uint32_t, WrongClocks&)>& change = nullptr,
                  uint64_t bytes_max = 256 << 20)
      : recording_(bytes_max, scenario.election_timeout_micros, scenario.heartbeat_micros) {
    Choices draws = Choices::Seeded(~scenario.seed);
    for (uint32_t number = 1; number <= scenario.servers; ++number) {
      WrongClocks clocks = WrongClocks::Draw(draws, 0, scenario.safety_micros);
      if (change) change(number, clocks);
      recording_.SetClocks(number, clocks);
    }
  }

  void OnStart(const StartEvent& event) override { recording_.OnStart(event); }
  void OnCrash(const CrashEvent& event) override { recording_.OnCrash(event); }
  void OnStep(const StepEvent& event) override {
    const int64_t now = event.time_micros;
    if (event.state.role == Role::kLeader) leader = event.node.number;
    traces::proto::Told told;
    told.set_begin_micros(now);
    told.set_end_micros(now);
    told.set_revision(now + 1 - (event.node.number == stale.member ? stale.age_micros : 0));
    if (event.node.number != stale.member || (now >= stale.at_micros && !std::exchange(is_planted_, true)))
      recording_.OnAnswer(event.node, told);
    recording_.OnStep(event);
  }
  std::vector<std::string> Save() { return recording_.Save(testing::TempDir() + "/clocks"); }

  StaleRead stale;
  uint32_t leader = 0;

 private:
  RecordedRun recording_;
  bool is_planted_ = false;
};

AnswersReport Checked(const std::vector<std::string>& paths, std::optional<int64_t> wall_error_micros = {}) {
  return CheckAnswers(paths, wall_error_micros, [](const auto&, const auto&) {}).value();
}

bool Mentions(const AnswersReport& report, const char* words) {
  return absl::StrContains(absl::StrJoin(report.clocks, "\n"), words);
}

Story StoryOf(const std::vector<std::string>& paths) {
  Story story([](const StoryLine&) {});
  Incident::Open(paths).value().Run(story);
  return story;
}

Scenario ShortScenario(uint64_t seed) {
  Scenario scenario = QuietScenario(seed);
  scenario.safety_micros = 20 * kTimeout;
  return scenario;
}

LongFault FaultOf(std::optional<TroubleKind> kind, uint32_t server) {
  return {kind, server, ~Only(server), 5 * kTimeout, 15 * kTimeout};
}

TEST(ClocksTest, NoFalseOrderIsClaimedUnderCrashesPartitionsAndDelays) {
  uint64_t answers = 0;
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    Scenario scenario = DrawScenario(
        seed, {.stack = Stack::kCore,
               .faults = {{Fault::kLoss, Fault::kDelay, Fault::kDuplicate, Fault::kReorder, Fault::kPartition,
                           Fault::kIsolateLeader, Fault::kCrash, Fault::kCrashLeader, Fault::kCrashAll, Fault::kPause,
                           Fault::kSlowDisk, Fault::kWipe, Fault::kMembership, Fault::kTransfer}}});
    if (scenario.options.lease_micros != 0) continue;
    Ticker ticker(scenario);
    Choices choices = Choices::Seeded(seed);
    ASSERT_FALSE(sim::Run(scenario, choices, &ticker).violation.has_value()) << seed;
    const AnswersReport report = Checked(ticker.Save());
    EXPECT_EQ(report.totals.contradictions, 0u) << seed;
    answers += report.totals.answers;
  }
  EXPECT_GT(answers, 100'000u);
}

TEST(ClocksTest, AStaleReadIsFoundWhereTheBoundsProveIt) {
  struct Case {
    std::optional<TroubleKind> fault;
    int64_t at_micros;
  };
  // The read is served in a healthy cluster, after nine seconds of isolation, and just after a reboot or a pause.
  constexpr std::array kCases = {Case{std::nullopt, 10 * kTimeout}, Case{TroubleKind::kLostLink, 14 * kTimeout},
                                 Case{TroubleKind::kDown, 15 * kTimeout}, Case{TroubleKind::kPaused, 15 * kTimeout}};
  for (uint64_t seed = 1; seed <= 48; ++seed) {
    const Case& test = kCases[seed % kCases.size()];
    const auto member = 1 + static_cast<uint32_t>(seed % 3);
    const bool is_stale = seed > 12;
    const Scenario scenario = ShortScenario(seed);
    Ticker ticker(scenario);
    ticker.stale = {member, test.at_micros, is_stale ? 300'000 : 0};
    ASSERT_EQ(RunWithFault(scenario, FaultOf(test.fault, member), ticker), "");
    const AnswersReport report = Checked(ticker.Save());
    EXPECT_EQ(report.totals.contradictions, is_stale ? 1u : 0u) << seed;
    EXPECT_TRUE(Mentions(report, "the clock of member")) << seed;
  }
}

TEST(ClocksTest, MembersThatExchangedNoMessageAreOrderedOnlyByATruePromise) {
  for (const int64_t skew_micros : {20'000, 90'000'000}) {
    const Scenario scenario = ShortScenario(1);
    const auto change = [&](uint32_t number, WrongClocks& clocks) {
      clocks = {.offset_micros = skew_micros * number, .uptime_micros = clocks.uptime_micros};
    };
    Ticker first(scenario, change), ticker(scenario, change);
    ASSERT_EQ(RunWithFault(scenario, {}, first), "");
    ticker.stale = {first.leader % 3 + 1, 10 * kTimeout, kTimeout};
    ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
    std::vector<std::string> followers = ticker.Save();
    followers.erase(followers.begin() + ticker.leader - 1);

    EXPECT_EQ(Checked(followers).totals.contradictions, 0u);
    EXPECT_TRUE(Mentions(Checked(followers), "a stale read among them would pass"));
    const AnswersReport promised = Checked(followers, 100'000);
    EXPECT_EQ(promised.totals.contradictions, skew_micros < 100'000 ? 1u : 0u);
    EXPECT_EQ(Mentions(promised, "--clock-error is ignored"), skew_micros > 100'000);
    // The heartbeats that both received are enough for the story.
    const Story story = StoryOf(followers);
    EXPECT_TRUE(story.outages().empty() && story.diagnosis().causes().empty()) << story.headline().cause;
  }
}

TEST(ClocksTest, AMemberThatWasNeverConnectedIsCalledUnaligned) {
  const Scenario scenario = ShortScenario(1);
  Ticker ticker(scenario);
  ASSERT_EQ(RunWithFault(scenario, {TroubleKind::kLostLink, 3, ~Only(3), 0, INT64_MAX}, ticker), "");
  const std::vector<std::string> paths = ticker.Save();
  EXPECT_EQ(Checked(paths).totals.contradictions, 0u);
  EXPECT_TRUE(absl::StrContains(StoryOf(paths).headline().cause, "No recorded message relates the clock of member 3"));
}

TEST(ClocksTest, AMonotonicClockThatMisbehavesCausesNoFalseStoryOrVerdict) {
  enum Kind { kFast, kSlow, kJumps, kStops, kKinds };
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    if (seed % 5 == 0) continue;  // These runs have leases, so their monotonic clocks cannot be changed.
    SCOPED_TRACE(seed);
    const auto kind = static_cast<Kind>(seed % kKinds);
    const auto member = 1 + static_cast<uint32_t>(seed % 3);
    const Scenario scenario = ShortScenario(seed);
    Ticker ticker(scenario, [&](uint32_t number, WrongClocks& clocks) {
      if (number != member) return;
      if (kind == kFast || kind == kSlow) clocks.drift_ppm = kind == kFast ? 50'000 : -50'000;
      clocks.jumps_monotonic = kind == kJumps || kind == kStops;
      clocks.jump_at_micros = 10 * kTimeout;
      clocks.jump_micros = kind == kJumps ? 90 * kTimeout : kind == kStops ? -9'700'000 : 0;
    });
    const bool is_stale = seed > 12;
    if (is_stale) ticker.stale = {member, 18 * kTimeout, kTimeout};
    const LongFault fault = FaultOf(kind == kStops ? std::optional(TroubleKind::kPaused) : std::nullopt, member);
    ASSERT_EQ(RunWithFault(scenario, fault, ticker), "");
    const std::vector<std::string> paths = ticker.Save();
    const AnswersReport report = Checked(paths);
    EXPECT_EQ(report.totals.contradictions, is_stale ? 1u : 0u);
    EXPECT_TRUE(Mentions(report, "only chains of messages"));
    const Story story = StoryOf(paths);
    EXPECT_EQ(story.diagnosis().causes().size(), kind == kStops ? 1u : 0u) << story.headline().cause;
    for (const Trouble& cause : story.diagnosis().causes())
      EXPECT_TRUE(cause.kind == TroubleKind::kPaused && cause.member.number == member) << TroubleText(cause, {});
    const std::vector<ClockFinding>& clocks = story.background().clocks;
    const auto count = [&](ClockFinding::Kind wanted) {
      return std::ranges::count_if(clocks, [&](const ClockFinding& finding) {
        return finding.kind == wanted && finding.member.number == member;
      });
    };
    EXPECT_EQ(count(ClockFinding::Kind::kJump), kind == kJumps ? 1 : 0);
    EXPECT_EQ(count(ClockFinding::Kind::kStandstill), kind == kStops ? 1 : 0);
  }
}

TEST(ClocksTest, AWrongRateIsASkewAndNoSeriesOfJumps) {
  for (const int64_t ppm : {80'000, -80'000}) {
    const Scenario scenario = ShortScenario(1);
    Ticker ticker(scenario, [&](uint32_t number, WrongClocks& clocks) {
      clocks = {.drift_ppm = number == 2 ? ppm : 0, .uptime_micros = clocks.uptime_micros};
    });
    ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
    const std::vector<ClockFinding> clocks = StoryOf(ticker.Save()).background().clocks;
    ASSERT_EQ(clocks.size(), 1u);
    EXPECT_TRUE(clocks[0].kind == ClockFinding::Kind::kSkew && clocks[0].member.number == 2 && clocks[0].varies);
    EXPECT_NEAR(clocks[0].micros, 20 * ppm, 400'000);
  }
}

TEST(ClocksTest, ASkewBeginsWhenTheClocksPart) {
  const Scenario scenario = ShortScenario(1);
  Ticker ticker(scenario, [](uint32_t number, WrongClocks& clocks) {
    clocks = {.jump_at_micros = 4 * kTimeout + 2 * kTimeout * number,
              .jump_micros = -30 * kTimeout,
              .uptime_micros = clocks.uptime_micros};
  });
  ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
  const std::vector<ClockFinding> clocks = StoryOf(ticker.Save()).background().clocks;
  const auto jump = std::ranges::find(clocks, ClockFinding::Kind::kJump, &ClockFinding::kind);
  ASSERT_NE(jump, clocks.end());
  EXPECT_GT(clocks.size(), 3u);
  EXPECT_NEAR(clocks.front().from_micros, jump->from_micros, 1.5 * kTimeout);
}

TEST(ClocksTest, ADowntimeThatNoClockMeasuredHasNoLengthAndCutsNoLink) {
  for (uint64_t seed = 1; seed <= 16; ++seed) {
    SCOPED_TRACE(seed);
    const Scenario scenario = ShortScenario(seed);
    const bool is_set_back = seed > 4;
    Ticker ticker(scenario, [&](uint32_t number, WrongClocks& clocks) {
      clocks.jump_at_micros = 7 * kTimeout;
      clocks.jump_micros = is_set_back ? -100 * kTimeout * number : 0;
    });
    const LongFault blackout{
        .kind = TroubleKind::kDown, .server = 1, .from = 5 * kTimeout, .until = 10 * kTimeout, .is_blackout = true};
    ASSERT_EQ(RunWithFault(scenario, blackout, ticker), "");
    const std::vector<std::string> all = ticker.Save();
    EXPECT_EQ(Checked(all).totals.contradictions, 0u);
    for (const std::vector<std::string>& paths : {all, {all.front()}}) {
      const Story story = StoryOf(paths);
      EXPECT_EQ(story.diagnosis().causes().size(), paths.size()) << story.headline().cause;
      for (const Trouble& cause : story.diagnosis().causes())
        EXPECT_TRUE(cause.kind == TroubleKind::kDown && cause.is_length_unknown == is_set_back)
            << TroubleText(cause, {});
      EXPECT_EQ(absl::StrContains(story.headline().impact, "no leader for an unknown time"), is_set_back);
      // All were down together.
      for (const Trouble& cause : story.diagnosis().causes())
        EXPECT_GE(cause.period.until_micros, story.diagnosis().causes().back().period.from_micros);
    }
  }
}

TEST(ClocksTest, TheDateIsThatOfMostReadingsInAllProcesses) {
  const Scenario scenario = QuietScenario(1);
  // The clock is right for 10 s before the restart and for 12 s after it, and then shows a day less for 18 s.
  Ticker ticker(scenario, [](uint32_t, WrongClocks& clocks) {
    clocks = {
        .jump_at_micros = 24 * kTimeout, .jump_micros = -86'400 * kTimeout, .uptime_micros = clocks.uptime_micros};
  });
  ASSERT_EQ(RunWithFault(scenario, {TroubleKind::kDown, 1, 0, 10 * kTimeout, 12 * kTimeout}, ticker), "");
  EXPECT_NEAR(StoryOf({ticker.Save().front()}).diagnosis().end_micros(), RecordedRun::kEpochMicros + 42 * kTimeout,
              kTimeout);
}

TEST(ClocksTest, SavesAreMergedInTheirTrueOrderAfterAClockWasSetBack) {
  const Scenario scenario = ShortScenario(1);
  const auto change = [](uint32_t, WrongClocks& clocks) {
    clocks.jump_at_micros = 10 * kTimeout;
    clocks.jump_micros = -3600 * kTimeout;
  };
  Ticker ticker(scenario, change, /*bytes_max=*/100'000);
  ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
  const std::vector<std::string> files = traces::RecordingFiles(ticker.Save().front()).value();
  const auto merged = traces::MergeRecordings({files.rbegin(), files.rend()}).value();
  std::vector<std::string> order;
  for (const traces::RecordingPiece& piece : merged.at(0).pieces) order.push_back(piece.file);
  EXPECT_EQ(order, files);
  EXPECT_LT(traces::ListRingFiles(files.back())->at(0).header.wall_millis(),
            traces::ListRingFiles(files.front())->at(0).header.wall_millis());
}

TEST(ClocksTest, ACopyInTheSameFileIsNoLaterProcess) {
  const Scenario scenario = ShortScenario(1);
  Ticker ticker(scenario);
  ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
  const std::string once = traces::RecordingFiles(ticker.Save().front())->back(), twice = once + ".twice";
  std::ofstream(twice, std::ios::binary) << std::ifstream(once, std::ios::binary).rdbuf()
                                         << std::ifstream(once, std::ios::binary).rdbuf();
  EXPECT_EQ(Checked({twice}).totals.contradictions, 0u);
  EXPECT_EQ(Checked({twice}).totals.answers, Checked({once}).totals.answers);
}

TEST(EarlyEndTest, ARecordingThatEndsWhileItsMemberRunsSaysSoAndIsNoCrash) {
  for (uint32_t member = 1; member <= 3; ++member) {
    const Scenario scenario = ShortScenario(1);
    Ticker ticker(scenario);
    ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
    const std::vector<std::string> paths = ticker.Save();
    const std::string file = traces::RecordingFiles(paths[member - 1])->back();
    std::filesystem::resize_file(file, std::filesystem::file_size(file) / 2);
    const Story story = StoryOf(paths);
    EXPECT_TRUE(
        absl::StrContains(story.headline().cause, "The recording of member " + std::to_string(member) + " ends early"));
    EXPECT_TRUE(story.outages().empty() && story.diagnosis().causes().empty()) << story.headline().cause;
  }
}

TEST(EarlyEndTest, ASilentMemberThatWasSeenRunningIsNotCalledDown) {
  const Scenario scenario = ShortScenario(1);
  Ticker ticker(scenario);
  ASSERT_EQ(RunWithFault(scenario, {TroubleKind::kDown, 1, 0, 8 * kTimeout, INT64_MAX}, ticker), "");
  const std::vector<std::string> paths = ticker.Save();
  EXPECT_EQ(StoryOf(paths).diagnosis().causes().at(0).kind, TroubleKind::kUnreachable);
  traces::proto::Record note;
  note.mutable_note()->set_words(std::string(runtime::kStuckNote));
  std::string bytes;
  ASSERT_TRUE(traces::AppendFrame(note, &bytes).ok());
  std::ofstream(traces::RecordingFiles(paths[0])->back(), std::ios::binary | std::ios::app) << bytes;
  const std::vector<Trouble> causes = StoryOf(paths).diagnosis().causes();
  ASSERT_EQ(causes.size(), 1u);
  EXPECT_EQ(causes[0].kind, TroubleKind::kDiskError);
}

TEST(GapTest, AFullDiskExplainsTheSilenceOfItsOwnMemberOnly) {
  runtime::Episode period(kTimeout);
  period.Add(kTimeout, 10 * kTimeout);
  const std::vector<Trouble> causes = FindCauses({{TroubleKind::kDiskError, NodeId{1}, {}, period},
                                                  {TroubleKind::kUnreachable, NodeId{1}, {}, period},
                                                  {TroubleKind::kUnreachable, NodeId{2}, {}, period}},
                                                 kTimeout);
  ASSERT_EQ(causes.size(), 2u);
  for (const Trouble& cause : causes) EXPECT_EQ(cause.kind == TroubleKind::kDiskError, cause.member.number == 1);
}

TEST(GapTest, AGapInTheLeadersRecordingIsNoStall) {
  const Scenario scenario = ShortScenario(1);
  Ticker ticker(scenario, nullptr, /*bytes_max=*/100'000);
  ASSERT_EQ(RunWithFault(scenario, {}, ticker), "");
  const std::vector<std::string> paths = ticker.Save();
  const std::vector<std::string> files = traces::RecordingFiles(paths[ticker.leader - 1]).value();
  for (size_t at = 1; at + 1 < files.size(); ++at) std::filesystem::remove(files[at]);
  const Story story = StoryOf(paths);
  EXPECT_TRUE(absl::StrContains(story.headline().impact, " s of gaps in the recordings")) << story.headline().impact;
  EXPECT_TRUE(story.diagnosis().causes().empty()) << story.headline().cause;
}

// Returns the collapse in 30 s of 1,000 requests per second, of which the middle ten have other figures.
std::optional<Collapse> CollapseOf(int64_t requests, int64_t slowest_micros, const std::vector<Trouble>& causes = {}) {
  Series ended(Series::Merge::kSum, kTimeout), slowest(Series::Merge::kLargest, kTimeout);
  for (int64_t second = 0; second < 30; ++second) {
    if (second / 10 == 1 && requests == 0) continue;
    ended.Add(second * kTimeout, second / 10 == 1 ? requests : 1000);
    slowest.Add(second * kTimeout, second / 10 == 1 ? slowest_micros : 5'000);
  }
  return FindCollapse(ended, slowest, causes);
}

TEST(CollapseTest, IsToldFromClientsThatSendLess) {
  const Collapse collapse = CollapseOf(40, 200'000).value();
  EXPECT_EQ(collapse.from_micros, 10 * kTimeout);
  EXPECT_EQ(collapse.until_micros, 20 * kTimeout);
  EXPECT_EQ(collapse.usual_per_second, 1000);
  EXPECT_EQ(collapse.per_second, 40);
  EXPECT_FALSE(CollapseOf(700, 200'000).has_value());
  EXPECT_FALSE(CollapseOf(40, 5'000).has_value());
  EXPECT_FALSE(CollapseOf(0, 0).has_value());
  Trouble pause{.kind = TroubleKind::kPaused, .period = runtime::Episode(10 * kTimeout)};
  pause.period.Add(10 * kTimeout, 20 * kTimeout);
  EXPECT_EQ(CollapseOf(0, 0, {pause}).value().per_second, 0);
}

}  // namespace
}  // namespace lockstep::sim
