// These tests check that the report's headline names all that the recordings show, and claims nothing beyond that.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/timing/recorded_notes.h"
#include "runtime/timing/service_summary.h"
#include "sim/incident/story.h"
#include "tests/sim/recording/faulted_run.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::Not;

// A NotedRun lets a test add to each member's recording once in each second, as a server does.
class NotedRun final : public Observer {
 public:
  using EachSecond = std::function<void(uint32_t member, int64_t second, runtime::Recorder&)>;

  // Returns the recordings of three members that run for 20 seconds.
  static std::vector<std::string> Record(uint64_t seed, const std::vector<LongFault>& faults,
                                         EachSecond each_second = nullptr) {
    Scenario scenario = QuietScenario(seed);
    scenario.servers = scenario.founders = 3;
    scenario.safety_micros = 20 * kTimeout;
    NotedRun run(scenario, std::move(each_second));
    EXPECT_EQ(RunWithFaults(scenario, faults, run), "");
    return run.recording_.Save(testing::TempDir() + "/report");
  }

  void OnStart(const StartEvent& event) override { recording_.OnStart(event); }
  void OnCrash(const CrashEvent& event) override { recording_.OnCrash(event); }
  void OnStep(const StepEvent& event) override {
    recording_.OnStep(event);
    const uint32_t member = event.node.number;
    const int64_t second = event.time_micros / kTimeout;
    if (each_second_ != nullptr && std::exchange(seconds_[member], second) != second)
      each_second_(member, second, recording_.RecorderOf(member));
  }

 private:
  NotedRun(const Scenario& scenario, EachSecond each_second)
      : recording_(256 << 20, kTimeout, scenario.heartbeat_micros), each_second_(std::move(each_second)) {
    for (uint32_t number = 1; number <= scenario.servers; ++number) recording_.SetClocks(number, {});
  }

  RecordedRun recording_;
  const EachSecond each_second_;
  std::map<uint32_t, int64_t> seconds_;
};

struct Reported {
  Impact::Headline headline;
  std::vector<std::string> lines;
};

Reported ReportOn(const std::vector<std::string>& paths) {
  Reported report;
  Story story([&report](const StoryLine& line) {
    report.lines.push_back(absl::StrCat(line.kind, ": ", line.member.number, " ", line.words));
  });
  Incident::Open(paths).value().Run(story);
  report.headline = story.headline();
  return report;
}

void AddNote(runtime::Recorder& recorder, const std::string& words) {
  recorder.Note(traces::proto::NOTE_KIND_OTHER, kNoNode, words);
}

LongFault DownFor(uint32_t member, int64_t from, int64_t until) {
  return {.kind = TroubleKind::kDown, .server = member, .from = from, .until = until};
}

TEST(ReportTest, NamesAllFaultsThatOverlapAnOutage) {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    const uint32_t stopped = seed % 3 + 1, crashing = (seed + 1 + seed / 3 % 2) % 3 + 1;
    std::vector<LongFault> faults = {DownFor(stopped, 5 * kTimeout, 16 * kTimeout)};
    for (const int64_t second : {6, 9, 12})
      faults.push_back(DownFor(crashing, second * kTimeout, (second + 2) * kTimeout));
    const std::string cause = ReportOn(NotedRun::Record(seed, faults)).headline.cause;
    EXPECT_THAT(cause,
                AllOf(testing::StartsWith("Likely causes"), HasSubstr(absl::StrCat("member ", stopped, " was down")),
                      testing::ContainsRegex(absl::StrCat("member ", crashing, " was down for [0-9.]+ s in 3 periods")),
                      Not(HasSubstr("At other times"))))
        << seed;
  }
}

TEST(ReportTest, ARecordedErrorOutranksTheSilenceAfterIt) {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    const uint32_t failing = seed % 3 + 1;
    const bool is_of_disk = seed % 2 == 0;
    const auto fail = [&](uint32_t member, int64_t second, runtime::Recorder& recorder) {
      if (member != failing || second != 8) return;
      is_of_disk ? recorder.OnStorage(absl::InternalError("worn out")) : recorder.Log({true, "worn out"});
    };
    const std::vector<LongFault> silence = {DownFor(failing, 9 * kTimeout, INT64_MAX)};
    EXPECT_THAT(ReportOn(NotedRun::Record(seed, silence)).headline.cause, HasSubstr("down, paused or cut off")) << seed;
    EXPECT_THAT(ReportOn(NotedRun::Record(seed, silence, fail)).headline.cause,
                AllOf(HasSubstr(absl::StrCat("member ", failing, is_of_disk ? " was full or failed" : " had an error")),
                      HasSubstr("(worn out"), Not(HasSubstr("down, paused or cut off"))))
        << seed;
  }
}

TEST(ReportTest, QuotesWhyTheConnectionsOfALostLinkFailed) {
  const auto refuse = [](uint32_t member, int64_t second, runtime::Recorder& recorder) {
    if (member != 1 || second < 5 || second > 14) return;
    recorder.Note(traces::proto::NOTE_KIND_DISCONNECTED, NodeId{3}, second == 5 ? "closed" : "certificate has expired");
  };
  const LongFault cut{.kind = TroubleKind::kLostLink,
                      .server = 3,
                      .peers = Only(1) | Only(2),
                      .from = 5 * kTimeout,
                      .until = 15 * kTimeout};
  const Reported report = ReportOn(NotedRun::Record(1, {cut}, refuse));
  EXPECT_THAT(report.headline.cause,
              testing::ContainsRegex("did not arrive for .* s \\(a connection failed: certificate has expired"));
  EXPECT_THAT(report.lines, Contains(HasSubstr("certificate has expired")).Times(1));
}

TEST(ReportTest, CountsRefusalsAndNamesThemBesideOtherFaults) {
  const auto refuse = [](uint32_t member, int64_t second, runtime::Recorder& recorder) {
    if (member != 2 || second < 4 || second > 13) return;
    const int64_t refused = second < 8 ? 0 : 7;
    if (refused > 0) AddNote(recorder, runtime::RefusalNote{refused, "no password"}.ToText());
    AddNote(recorder, runtime::ServiceSummary{.calls = 10, .failed = refused}.ToText());
  };
  const Impact::Headline alone = ReportOn(NotedRun::Record(1, {}, refuse)).headline;
  EXPECT_THAT(alone.impact, testing::StartsWith("42 of 100 requests failed (no password)"));
  EXPECT_THAT(alone.cause, AllOf(testing::StartsWith("Likely cause, "), HasSubstr("member 2 refused 42 requests")));
  EXPECT_THAT(ReportOn(NotedRun::Record(1, {DownFor(3, 5 * kTimeout, 16 * kTimeout)}, refuse)).headline.cause,
              AllOf(HasSubstr("member 3 was down"), HasSubstr("member 2 refused")));
}

TEST(ReportTest, AWarningOfAnUnknownKindIsOnTheTimeline) {
  const auto warn = [](uint32_t member, int64_t second, runtime::Recorder& recorder) {
    if (member == 3 && second == 10) recorder.Log({false, "the fan rattles", "rpm: 12\x1b[2J"});
  };
  const Reported report = ReportOn(NotedRun::Record(1, {}, warn));
  EXPECT_THAT(report.lines, Contains("warning: 3 logs a warning: the fan rattles -- rpm: 12?[2J"));
  EXPECT_THAT(report.headline.cause, AllOf(HasSubstr("the fan rattles"), Not(HasSubstr("no trouble"))));
}

void ExpectNoAllClear(const Impact::Headline& headline, const std::string& omission) {
  EXPECT_TRUE(headline.is_partial);
  EXPECT_THAT(headline.impact, AllOf(HasSubstr(omission), Not(HasSubstr("None of"))));
  EXPECT_THAT(headline.cause, Not(HasSubstr("no trouble")));
}

TEST(ReportTest, GivesAnAllClearOnlyWithTheRecordingsOfAllMembers) {
  const std::vector<std::string> paths = NotedRun::Record(1, {});
  const Impact::Headline whole = ReportOn(paths).headline;
  EXPECT_FALSE(whole.is_partial);
  EXPECT_THAT(whole.impact, testing::StartsWith("None of"));
  EXPECT_THAT(whole.cause, HasSubstr("no trouble"));
  ExpectNoAllClear(ReportOn({paths[0], paths[2]}).headline, "There is no recording of member 2,");
}

TEST(ReportTest, SaysWhatEarlierReleasesDidNotRecord) {
  for (const std::string name : {"night", "skewed"}) {
    const std::string path = "tests/sim/recording/kept/" + name;
    ExpectNoAllClear(ReportOn({path + "1.recording", path + "2.recording", path + "3.recording"}).headline,
                     "Releases before 0.5.0 recorded no refused requests, warnings or errors");
  }
}

}  // namespace
}  // namespace lockstep::sim
