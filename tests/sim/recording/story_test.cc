// Checks the incident report that is derived from a cluster's recordings. It compares the report with what really
// happened, in simulations and in one known run of real processes.
#include "sim/incident/story.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/choices.h"
#include "sim/incident/answers.h"
#include "sim/incident/window.h"
#include "sim/run.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

// This is the tolerance for comparing times in a recording with the true times. It covers the last 250 ms of a
// recording, which a crash can lose, plus one heartbeat interval for the followers to learn of an event.
constexpr int64_t kSlackMicros = 350'000;

// This observer writes the same recordings of a simulated run that real members would write. It also collects
// the ground truth that only the simulator knows.
class Truth final : public Observer {
 public:
  struct Span {
    NodeId node;
    int64_t from, until;
  };
  explicit Truth(const Scenario& scenario) : recording(256 << 20, scenario.election_timeout_micros) {}

  void OnStart(const StartEvent& event) override { recording.OnStart(event); }
  void OnCrash(const CrashEvent& event) override {
    recording.OnCrash(event);
    crashes.push_back({event.node, event.time_micros, event.time_micros});
    for (Span& pause : pauses) {
      // A member that crashes while paused never resumes and so never records the pause. Setting the length to
      // zero keeps the test from expecting that pause in the recording.
      if (pause.node == event.node && pause.until > event.time_micros) pause.until = pause.from;
    }
  }
  void OnFault(const FaultEvent& event) override {
    absl::StrAppend(&faults, event.time_micros / 1000, " ms: ", ToString(event.fault), " ", ToString(event.node), " ",
                    event.value / 1000, "; ");
    if (event.fault == Fault::kPause)
      pauses.push_back({event.node, event.time_micros, event.time_micros + event.value});
    if (event.fault == Fault::kPause) stops.push_back(pauses.back());
    if (event.fault == Fault::kTransfer) transfers.push_back({event.node, event.time_micros, event.time_micros});
  }
  void OnHealed(int64_t time_micros) override { healed = time_micros; }
  void OnStep(const StepEvent& event) override {
    recording.OnStep(event);
    end = event.time_micros;
    if (event.state.role != Role::kLeader) return;
    leaders.try_emplace(event.state.current_term, Span{event.node, end, end}).first->second.until = end;
    if (event.state.commit_index <= committed_) return;
    committed_ = event.state.commit_index;
    commits.push_back({event.node, end, end});
  }

  RecordedRun recording;
  std::map<Term, Span> leaders;
  std::vector<Span> commits, crashes, transfers;
  std::vector<Span> stops;   // Lists all pauses of members.
  std::vector<Span> pauses;  // Lists the pauses that no crash cuts short.
  int64_t healed = 0;
  int64_t end = 0;
  std::string faults;  // Describes the injected faults, for failure messages.

 private:
  Index committed_ = 0;
};

bool Touches(const std::vector<Truth::Span>& spans, NodeId node, int64_t from, int64_t until) {
  return std::ranges::any_of(
      spans, [&](const Truth::Span& s) { return s.node == node && s.from <= until && s.until >= from; });
}

void ExpectLeaders(const Truth& truth, const Story& story) {
  for (const Reign& reign : story.reigns()) {
    const Truth::Span& real = truth.leaders.at(reign.term);
    EXPECT_EQ(reign.leader, real.node);
    EXPECT_NEAR(reign.from_micros, real.from, kSlackMicros) << "term " << reign.term;
  }
  for (const auto& [term, real] : truth.leaders) {
    const bool has_served = Touches(truth.commits, real.node, real.from + 2 * kSlackMicros, real.until);
    EXPECT_TRUE(!has_served || std::ranges::count(story.reigns(), term, &Reign::term) == 1) << "term " << term;
  }
}

void ExpectOutages(const Truth& truth, const Story& story) {
  for (const Pause& outage : story.outages()) {
    for (const Truth::Span& commit : truth.commits) {
      ASSERT_FALSE(commit.from > outage.heard_micros + kSlackMicros &&
                   commit.from < outage.commit_micros - kSlackMicros)
          << "a commit at " << commit.from << " in the outage from " << outage.heard_micros << " to "
          << outage.commit_micros;
    }
  }
  // The clients write continuously, so a long gap between commits must be a reported outage. The check allows for
  // clients that wait up to 400 ms before they try another member.
  for (size_t i = 1; i < truth.commits.size(); ++i) {
    const int64_t from = truth.commits[i - 1].from, until = truth.commits[i].from;
    int64_t told = 0;
    for (const Pause& outage : story.outages()) {
      told += std::max<int64_t>(0, std::min(until, outage.commit_micros) - std::max(from, outage.heard_micros));
    }
    EXPECT_LT(until - from - told, 1'000'000) << "nothing was committed from " << from << " to " << until;
  }
}

void ExpectCauses(const Truth& truth, const Story& story, std::map<OutageCause, int>& seen) {
  for (const Pause& outage : story.outages()) {
    // When fault injection ends, the simulator restores a healthy majority, but does not pass those actions to the
    // observer as fault events. Later outages therefore have no known cause to compare with, and are skipped.
    if (outage.heard_micros > truth.healed - kSlackMicros) continue;
    SCOPED_TRACE(std::to_string(outage.heard_micros) + ": " + CauseText(outage, {}));
    ++seen[outage.cause];
    const auto at_start = [&](const std::vector<Truth::Span>& spans, int64_t slack) {
      return Touches(spans, outage.old_leader, outage.heard_micros - slack, outage.heard_micros + slack);
    };
    switch (outage.cause) {
      case OutageCause::kCrashed:
        EXPECT_TRUE(at_start(truth.crashes, kSlackMicros) || at_start(truth.stops, kSlackMicros));
        break;
      case OutageCause::kPaused:
        EXPECT_TRUE(at_start(truth.stops, kSlackMicros));
        break;
      case OutageCause::kHandedOver:
        EXPECT_TRUE(at_start(truth.transfers, kSlackMicros));
        break;
      case OutageCause::kNoMajority:
      case OutageCause::kDeposed:
        EXPECT_FALSE(at_start(truth.crashes, 30'000));
        break;
      default:
        // The cause may be unknown only if the leader crashed or was paused before it had recorded anything.
        EXPECT_TRUE(at_start(truth.crashes, kSlackMicros) || at_start(truth.stops, kSlackMicros));
    }
  }
}

TEST(StoryTest, LeadersOutagesAndCausesMatchTheSimulator) {
  std::map<OutageCause, int> seen;
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Scenario scenario;
    scenario.seed = seed;
    scenario.servers = scenario.founders = seed % 3 == 0 ? 5 : 3;
    scenario.options.check_quorum = true;
    scenario.options.lease_micros = 100'000;  // The Raft core records timestamps only if leases are enabled.
    scenario.safety_micros = 20'000'000;
    scenario.clients = 10;  // Use many clients, so that they do not all wait for the same paused member.
    scenario.think_time_max_micros = 300'000;
    scenario.fault_interval_micros = 1'000'000;
    scenario.fault_duration_max_micros = 4'000'000;
    for (const Fault fault : {Fault::kCrash, Fault::kCrashLeader, Fault::kCrashAll, Fault::kPause,
                              Fault::kIsolateLeader, Fault::kTransfer}) {
      scenario.fault_ppm[fault] = 60'000;
    }
    Choices choices = Choices::Seeded(seed);
    Truth truth(scenario);
    ASSERT_FALSE(sim::Run(scenario, choices, &truth).violation.has_value());
    auto incident = Incident::Open(truth.recording.Save(testing::TempDir() + "/story"));
    ASSERT_TRUE(incident.ok()) << incident.status();
    std::vector<Truth::Span> told_pauses;
    Story story([&](const StoryLine& line) {
      if (std::string(line.kind) == "paused") told_pauses.push_back({line.member, line.time_micros, line.time_micros});
    });
    incident->Run(story);
    SCOPED_TRACE(truth.faults);
    ExpectLeaders(truth, story);
    ExpectOutages(truth, story);
    ExpectCauses(truth, story, seen);
    for (const Truth::Span& told : told_pauses) {
      EXPECT_TRUE(Touches(truth.stops, told.node, told.from, told.from + kSlackMicros)) << told.from;
    }
    for (const Truth::Span& pause : truth.pauses) {
      const bool is_recorded =
          pause.until - pause.from > 1'000'000 && pause.until < std::min(truth.end, scenario.safety_micros);
      EXPECT_TRUE(!is_recorded || Touches(told_pauses, pause.node, pause.from - kSlackMicros, pause.until))
          << pause.from;
    }
  }
  for (const OutageCause cause :
       {OutageCause::kCrashed, OutageCause::kPaused, OutageCause::kHandedOver, OutageCause::kNoMajority}) {
    EXPECT_GT(seen[cause], 0) << ToString(cause);
  }
}

// Returns recordings that release 3eb15a3 wrote. All members were killed and restarted after 5 s; the leader, member 2,
// was paused for 2 s; member 1 was stopped; three puts followed; members 2 and 3 were killed; member 1 was forced to
// form a new cluster alone.
std::vector<std::string> RealRun() {
  const std::string prefix = "tests/sim/recording/kept/forced";
  return {prefix + "1-early.recording", prefix + "2.recording", prefix + "1.recording", prefix + "3.recording",
          prefix + "3.recording"};
}

TEST(StoryTest, ARealRunWithOverlappingSavesAndAForcedRestart) {
  auto incident = Incident::Open(RealRun());
  ASSERT_TRUE(incident.ok()) << incident.status();
  EXPECT_EQ(incident->members().size(), 3u);
  std::string text;
  Story story([&](const StoryLine& line) { text += "member " + ToString(line.member) + " " + line.words + "\n"; });
  EXPECT_EQ(incident->Run(story).findings, 0u) << text;
  ASSERT_GE(story.outages().size(), 3u) << text;
  EXPECT_GT(story.outages()[0].micros(), 5'000'000);
  EXPECT_EQ(story.outages()[0].cause, OutageCause::kCrashed);
  EXPECT_EQ(story.outages()[0].absent.size(), 3u);
  EXPECT_EQ(story.longest_pause()->micros(), story.outages()[0].micros());
  EXPECT_EQ(story.outages()[1].cause, OutageCause::kPaused) << text;
  ASSERT_EQ(story.forced_restarts().size(), 1u);
  EXPECT_GE(story.forced_restarts()[0].lost_entries(), 3u) << text;
  EXPECT_FALSE(story.forced_restarts()[0].is_split);

  const auto report = CheckAnswers(RealRun(), {}, [](const auto&, const auto& found) { ADD_FAILURE() << found.words; });
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->totals.changes, 7u);
}

// Member 1 was forced to form a new cluster, while members 2 and 3 went on and accepted five puts.
TEST(StoryTest, TheSummaryOfAForcedRestartSaysThatTheFormerClusterWentOn) {
  const std::string prefix = "tests/sim/recording/kept/split";
  auto incident = Incident::Open({prefix + "1.recording", prefix + "2.recording", prefix + "3.recording"});
  ASSERT_TRUE(incident.ok()) << incident.status();
  Story story([](const StoryLine&) {});
  incident->Run(story);
  ASSERT_EQ(story.forced_restarts().size(), 1u);
  EXPECT_NE(LossText(story.forced_restarts()[0]).find("STILL COMMITTED"), std::string::npos);
}

TEST(StoryTest, ThePageShowsAKilledLeaderAsDownBeforeItsSuccessorLeads) {
  for (const char* run : {"night", "forced"}) {
    const std::string prefix = std::string("tests/sim/recording/kept/") + run;
    auto incident = Incident::Open({prefix + "1.recording", prefix + "2.recording", prefix + "3.recording"});
    ASSERT_TRUE(incident.ok()) << incident.status();
    // Tracks which members the HTML trace viewer would draw as leaders. It draws a paused leader as paused.
    std::map<uint32_t, bool> leads;
    int elections = 0;
    Window window(0, INT64_MAX, [&](const traces::proto::Record& record) {
      if (record.has_crash()) leads[record.crash().node().number()] = false;
      if (record.has_fault()) leads[record.fault().node().number()] = false;
      if (!record.has_step()) return;
      const bool is_leader = record.step().state().role() == traces::proto::ROLE_LEADER;
      if (std::exchange(leads[record.step().node().number()], is_leader) || !is_leader) return;
      if (record.step().input().receive().message().has_request_vote_reply()) {
        ++elections;
        EXPECT_EQ(std::ranges::count_if(leads, [](const auto& lane) { return lane.second; }), 1) << run;
      }
    });
    incident->Run(window);
    EXPECT_GE(elections, 2) << run;
  }
}

TEST(StoryTest, AReignEndsWhenTheLeaderStepsDownAndARemovedMemberIsNotBlamed) {
  std::vector<std::string> paths;
  paths.reserve(4);
  for (int i = 1; i <= 4; ++i) paths.push_back(absl::StrCat("tests/sim/recording/kept/outages", i, ".recording"));
  auto incident = Incident::Open(paths);
  ASSERT_TRUE(incident.ok()) << incident.status();
  Story story([](const StoryLine&) {});
  incident->Run(story);
  EXPECT_EQ(TimeText(story.reigns().at(2).until_micros), "2026-12-26 20:04:09.334642");
  ASSERT_EQ(story.outages().size(), 9u);
  // Member 3 was removed before the last two outages.
  EXPECT_EQ(story.outages()[5].absent.size(), 3u);
  EXPECT_EQ(story.outages()[7].absent, std::vector{NodeId{1}});
  EXPECT_TRUE(story.outages()[8].absent.empty());
}

}  // namespace
}  // namespace lockstep::sim
