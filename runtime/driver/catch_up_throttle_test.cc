// A member that would never catch up does so, and clients pay for that only briefly, and only if it helps.
#include "runtime/driver/catch_up_throttle.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "runtime/driver/testing/memory_cluster.h"

namespace lockstep::runtime {
namespace {

class CatchUpThrottleTest : public testing::Test, public DriverObserver {
 protected:
  static constexpr int64_t kElectionMicros = 50'000;
  static constexpr int64_t kSecond = 1'000'000;

  // Starts three voters and one client, which writes about 200 times a second. One follower's syncs take `sync_micros`,
  // and at most `window` entries are on their way to it.
  void Start(int64_t sync_micros, uint32_t window) {
    cluster_.options.election_timeout_micros = kElectionMicros;
    cluster_.options.heartbeat_micros = kElectionMicros / 5;
    cluster_.options.core.append_entries_max = 1;
    cluster_.options.core.inflight_messages_max = window;
    cluster_.link_micros = 2000;
    cluster_.observers = {{1, this}, {2, this}, {3, this}};
    cluster_.StartAll();
    leader_ = cluster_.AwaitLeader();
    laggard_ = leader_ % 3 + 1;
    cluster_.disk(laggard_).delay = sync_micros;
  }

  // Returns the number of writes. None may fail, or wait much longer than an election timeout.
  int WriteFor(int64_t micros) {
    int writes = 0;
    for (const int64_t end = now() + micros; now() < end && !HasFailure(); ++writes) {
      const int64_t start = now();
      EXPECT_EQ(cluster_.Propose(leader_, "key=value").status, absl::OkStatus());
      EXPECT_LE(now() - start, 2 * kElectionMicros);
      if (!changes_.empty()) least_lag_ = std::min(least_lag_, lag());
    }
    return writes;
  }

  void OnSlowingFor(NodeId member) override { changes_.push_back(member.number); }
  int64_t now() { return cluster_.clock().now_micros(); }
  Index lag() { return cluster_.driver(leader_).state().commit_index - cluster_.driver(laggard_).state().commit_index; }

  std::vector<uint32_t> changes_;
  MemoryCluster cluster_{3};
  uint32_t leader_ = 0;
  uint32_t laggard_ = 0;
  Index least_lag_ = UINT64_MAX;  // The laggard has come this close since the first help began.
};

TEST_F(CatchUpThrottleTest, AMemberThatFallsBehindCatchesUpUnderLoad) {
  Start(/*sync_micros=*/8000, /*window=*/1);
  WriteFor(kSecond);
  EXPECT_GT(lag(), 80U);
  WriteFor(10 * kSecond);
  EXPECT_LE(least_lag_, 3U);
  EXPECT_EQ(changes_, (std::vector<uint32_t>{laggard_, 0}));
}

TEST_F(CatchUpThrottleTest, AMemberThatIsLateButKeepsUpSlowsNobody) {
  Start(/*sync_micros=*/40'000, /*window=*/64);
  WriteFor(5 * kSecond);
  EXPECT_GT(lag(), 0U);
  EXPECT_TRUE(changes_.empty());
}

TEST_F(CatchUpThrottleTest, AMemberThatGainsByItselfSlowsNobody) {
  Start(/*sync_micros=*/200, /*window=*/2);
  cluster_.cut_off = {laggard_};
  WriteFor(4 * kSecond);
  cluster_.cut_off = {};
  WriteFor(8 * kSecond);
  EXPECT_LE(lag(), 3U);
  EXPECT_TRUE(changes_.empty());
}

TEST_F(CatchUpThrottleTest, StoppingTheMemberEndsTheHelp) {
  Start(/*sync_micros=*/8000, /*window=*/1);
  WriteFor(3 * kSecond);
  ASSERT_EQ(changes_, std::vector{laggard_});
  cluster_.cut_off = {laggard_};
  WriteFor(5 * kElectionMicros);
  EXPECT_EQ(changes_, (std::vector<uint32_t>{laggard_, 0}));
}

TEST_F(CatchUpThrottleTest, AMemberThatStaysSlowCostsLittle) {
  Start(/*sync_micros=*/200'000, /*window=*/1);
  const int unhindered = WriteFor(kSecond);
  EXPECT_GT(WriteFor(60 * kSecond), 50 * unhindered);
  EXPECT_EQ(changes_, (std::vector<uint32_t>{laggard_, 0}));
}

TEST_F(CatchUpThrottleTest, TheHelpEndsIfClientsDoNotWaitForTheirAnswers) {
  Start(/*sync_micros=*/200'000, /*window=*/2);
  int unanswered = 0;
  for (const int64_t end = now() + 8 * kSecond; now() < end; cluster_.clock().Advance(5000)) {
    ++unanswered;
    const auto done = [&unanswered](const Answer& answer) { unanswered -= answer.ok() ? 1 : 0; };
    EXPECT_TRUE(cluster_.driver(leader_).Propose(SharedBytes(std::string("key=value")), done).ok());
  }
  cluster_.clock().Advance(kSecond);
  EXPECT_EQ(unanswered, 0);
  EXPECT_EQ(changes_, (std::vector<uint32_t>{laggard_, 0}));
}

// A wide window hides a slow link: everything is sent at once, and waits in the network.
TEST(CatchUpThrottleRuleTest, AMemberIsHelpedAlthoughEveryEntryHasBeenSent) {
  MemoryClock clock;
  PeerActivity activity(clock, 50'000);
  std::vector<NodeId> changes;
  CatchUpThrottle throttle(clock, activity, {[] {}, [&changes](NodeId member) { changes.push_back(member); }});
  const NodeId member{2, 0};
  State state;
  state.role = Role::kLeader;
  state.leading.peers.push_back({member, {.mode = ProgressMode::kReplicate}});
  Progress& progress = state.leading.peers.front().progress;
  for (int millis = 0; millis < 60'000 && changes.size() < 2; ++millis, clock.Advance(1000)) {
    if (throttle.Admits(1)) progress.next_index = ++state.commit_index + 1;
    if (millis % 3 == 0) ++progress.match_index;
    activity.OnResponse(member);
    throttle.OnStep(clock.now_micros(), /*timeout_micros=*/50'000, state);
  }
  EXPECT_EQ(changes, (std::vector{member, kNoNode}));
  EXPECT_LE(state.commit_index - progress.match_index, 10U);
}

}  // namespace
}  // namespace lockstep::runtime
