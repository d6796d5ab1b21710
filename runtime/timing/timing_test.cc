// These tests cover the measurements, and the definition of slow.
#include <gtest/gtest.h>

#include <vector>

#include "runtime/timing/episode.h"
#include "runtime/timing/recorded_notes.h"
#include "runtime/timing/service_summary.h"
#include "runtime/timing/step_times.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kUnit = 1'000'000;

class StepTimesTest : public testing::Test {
 protected:
  void Step(int64_t now, const Event& event, const std::vector<Effect>& effects = {}) {
    EffectSink sink;
    for (const Effect& effect : effects) sink.Add(effect);
    times.OnStep(now, event, state, sink);
  }
  std::vector<int64_t> Open(int64_t now) const {
    std::vector<int64_t> ages;
    times.VisitOpen(now, [&](const StepTimes::Sample& sample) { ages.push_back(sample.micros()); });
    return ages;
  }

  State state;
  std::vector<int64_t> finished;
  StepTimes times{[this](const StepTimes::Sample& sample) { finished.push_back(sample.micros()); }};
};

TEST_F(StepTimesTest, IgnoresDuplicateLostAndOutdatedHeartbeats) {
  const auto beat = [](uint64_t round) { return effect::Send{{{1, 0}, {2, 0}, 1, Heartbeat{.round = round}}}; };
  const auto reply = [](uint64_t round) { return input::Receive{{{2, 0}, {1, 0}, 1, HeartbeatReply{round}}}; };
  state.role = Role::kLeader;
  Step(0, input::Cancel{}, {beat(1)});
  Step(3, reply(1), {beat(2)});
  Step(4, reply(1), {beat(3)});
  Step(24, reply(3), {beat(4)});
  Step(25, reply(2));
  EXPECT_EQ(finished, (std::vector<int64_t>{3, 20}));
  EXPECT_EQ(Open(30), std::vector<int64_t>{6});
  state.role = Role::kFollower;
  Step(31, input::Cancel{});
  EXPECT_TRUE(Open(40).empty());
}

TEST_F(StepTimesTest, AHangingSyncIsVisibleAndAFailedOneIsNot) {
  for (WriteId id = 1; id <= 5000; ++id) Step(static_cast<int64_t>(id), input::Cancel{}, {effect::SaveVote{id, 1, {}}});
  EXPECT_EQ(Open(6001), std::vector<int64_t>{6000});
  Step(7000, input::WriteFailed{1});
  EXPECT_TRUE(Open(8000).empty());
  EXPECT_TRUE(finished.empty());
}

TEST_F(StepTimesTest, TimesEachSyncOnceAndWithoutItsWaitForTheOneBefore) {
  for (WriteId id = 1; id <= 3; ++id) Step(static_cast<int64_t>(id), input::Cancel{}, {effect::SaveVote{id, 1, {}}});
  Step(701, input::WriteDone{1});
  Step(1401, input::WriteDone{2});
  Step(1402, input::WriteDone{3});
  EXPECT_EQ(finished, (std::vector<int64_t>{700, 700}));
}

TEST(BaselineTest, FollowsTheHardwareButNotAFault) {
  Baseline near, far;
  near.Learn(1'000, kUnit);
  for (int i = 0; i < 10'000; ++i) {
    near.Learn(150'000, kUnit);
    far.Learn(150'000, kUnit);
  }
  EXPECT_TRUE(near.IsSlow(150'000, kUnit));
  EXPECT_FALSE(near.IsSlow(40'000, kUnit));
  EXPECT_FALSE(far.IsSlow(300'000, kUnit));
  EXPECT_TRUE(far.IsSlow(600'000, kUnit));
}

TEST(EpisodeTest, OverlappingOperationsCountOnce) {
  Episode episode(0);
  for (int i = 0; i < 100; ++i) episode.Add(i, 300'000);
  EXPECT_FALSE(episode.IsSignificant(kUnit));
  episode.Add(900'000, 1'100'000);
  EXPECT_TRUE(episode.IsSignificant(kUnit));
  EXPECT_EQ(episode.worst_micros, 300'000);
}

TEST(NameNoteTest, KeepsItsRecordedFormAndAnyName) {
  const NameNote note{{3, 1}, "z\xc3\xbcrich 2\n"};
  EXPECT_EQ(note.ToText(), "names 3 1 z\\303\\274rich 2\\n");
  EXPECT_EQ(NameNote::FromText(note.ToText()), note);
  EXPECT_EQ(note.Printable(), "z\xc3\xbcrich 2\\n");
  for (const char* text : {"", "names 3 1", "names x 1 a", "names 3 1 \\"})
    EXPECT_EQ(NameNote::FromText(text), std::nullopt) << text;
}

TEST(LogNoteTest, KeepsItsRecordedForm) {
  const LogNote warning{false, "slow sync", "took: 2s"}, error{true, "disk error"};
  EXPECT_EQ(warning.ToText(), "logs a warning: slow sync -- took: 2s");
  EXPECT_EQ(error.ToText(), "logs an error: disk error");
  for (const LogNote& note : {warning, error}) EXPECT_EQ(LogNote::FromText(note.ToText()), note);
  EXPECT_EQ(LogNote::FromText("logs"), std::nullopt);
}

TEST(RefusalNoteTest, KeepsItsRecordedForm) {
  const RefusalNote note{7, "no password"};
  EXPECT_EQ(note.ToText(), "refused 7 calls: no password");
  EXPECT_EQ(RefusalNote::FromText(note.ToText()), note);
  for (const char* text : {"", "refused 7", "refused -1 calls: a", "refused 7 votes: a"})
    EXPECT_EQ(RefusalNote::FromText(text), std::nullopt) << text;
}

TEST(ServiceSummaryTest, KeepsItsRecordedForm) {
  const ServiceSummary summary{9, 2, 1, 700, 5, "no leader"};
  EXPECT_EQ(summary.ToText(), "served calls=9 failed=2 queued=1 slowest-us=700 blocked-us=5 error=no leader");
  EXPECT_EQ(ServiceSummary::FromText(summary.ToText()), summary);
  EXPECT_EQ(ServiceSummary::FromText(ServiceSummary().ToText()), ServiceSummary());
  for (const char* text : {"", "served calls=9", "served calls=-1 failed=0 queued=0 slowest-us=0 blocked-us=0"}) {
    EXPECT_EQ(ServiceSummary::FromText(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace lockstep::runtime
