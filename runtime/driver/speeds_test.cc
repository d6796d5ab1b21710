// If a majority's disks and links work, at any steady speed, the cluster serves with the timeouts of fast hardware.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "runtime/driver/handover.h"
#include "runtime/driver/testing/memory_cluster.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutMicros = 250'000;
constexpr int64_t kFastSyncMicros = 200;

class PacedCluster : public MemoryCluster {
 public:
  explicit PacedCluster(uint32_t size) : MemoryCluster(size), size_(size) {
    options.election_timeout_micros = kTimeoutMicros;
    options.heartbeat_micros = kTimeoutMicros / 10;
  }

  void SetSpeed(int64_t sync_micros, int64_t round_trip_micros) {
    for (uint32_t number = 1; number <= size_; ++number) disk(number).delay = sync_micros;
    link_micros = round_trip_micros / 2;
  }
  uint32_t After(uint32_t number) const { return number % size_ + 1; }

  // Expects that `leader` answers writes and reads, also after a pause, and that nobody starts an election meanwhile.
  void ExpectSteadyService(uint32_t leader) {
    ASSERT_NE(leader, 0U);
    const Term term = driver(leader).state().current_term;
    for (int i = 0; i < 6; ++i) {
      ASSERT_EQ(Propose(leader, "key=value").status, absl::OkStatus()) << "write " << i;
      ASSERT_EQ(Read(leader, "key", ReadLevel::kLinearizable).status, absl::OkStatus());
      if (i == 3) clock().Advance(10'000'000);
    }
    EXPECT_EQ(driver(leader).state().current_term, term);
  }

  // Stops `leader`, and returns the time until another node has committed an entry.
  int64_t FailOver(uint32_t leader) {
    const int64_t start = clock().now_micros();
    Stop(leader);
    EXPECT_NE(AwaitLeader(), 0U);
    return clock().now_micros() - start;
  }

 private:
  const uint32_t size_;
};

// The parameters are the number of voters, and the milliseconds of a sync and of a round trip.
using SpeedGridTest = testing::TestWithParam<std::tuple<uint32_t, int64_t, int64_t>>;

TEST_P(SpeedGridTest, ServesFromTheStartAndAfterALeadersCrash) {
  const auto [size, sync_millis, round_trip_millis] = GetParam();
  PacedCluster cluster(size);
  cluster.SetSpeed(sync_millis * 1000, round_trip_millis * 1000);
  cluster.StartAll();
  const uint32_t first = cluster.AwaitLeader();
  ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(first));
  if (size < 3) return;
  EXPECT_LE(cluster.FailOver(first), 4 * kTimeoutMicros + 16'000 * (sync_millis + round_trip_millis));
  cluster.ExpectSteadyService(cluster.AwaitLeader());
}

INSTANTIATE_TEST_SUITE_P(Speeds, SpeedGridTest,
                         testing::Combine(testing::Values(1, 2, 3, 5), testing::Values(1, 220, 700, 3000),
                                          testing::Values(0, 140, 600)));

// The parameters are the number of voters, and the milliseconds of the target's sync and round trip.
using SlowTargetTest = testing::TestWithParam<std::tuple<uint32_t, int64_t, int64_t>>;

TEST_P(SlowTargetTest, ATransferUnderLoadTakesOneElection) {
  const auto [size, sync_millis, round_trip_millis] = GetParam();
  PacedCluster cluster(size);
  cluster.StartAll();
  const uint32_t first = cluster.AwaitLeader();
  Driver& leader = cluster.driver(first);
  const State& target = cluster.driver(cluster.After(first)).state();
  cluster.disk(target.id.number).delay = sync_millis * 1000;
  cluster.distance_micros[target.id.number] = round_trip_millis * 1000 / 2;
  std::optional<absl::Status> result;
  const auto write_until_answered = [&] {
    for (int i = 0; i < 500 && !result.has_value(); ++i) {
      leader.Propose(SharedBytes("key=value"), [](const Answer&) {}).IgnoreError();
      cluster.clock().Advance(40'000);
    }
  };
  write_until_answered();
  const Term term = leader.state().current_term;
  ASSERT_TRUE(leader.TransferLeadership(target.id, [&](const Answer& answer) { result = answer.status; }).ok());
  write_until_answered();
  EXPECT_EQ(result, absl::OkStatus());
  EXPECT_EQ(leader.state().current_term, term + 1);
}

INSTANTIATE_TEST_SUITE_P(Speeds, SlowTargetTest,
                         testing::Combine(testing::Values(2, 3, 5), testing::Values(1, 200, 400),
                                          testing::Values(0, 300, 600)));

TEST(SpeedsTest, AFormerLeaderThatStaysAsLongAsNeededCausesNoSecondElection) {
  for (const uint32_t size : {3, 5}) {
    PacedCluster cluster(size);
    cluster.StartAll();
    const uint32_t first = cluster.AwaitLeader();
    const uint32_t target = cluster.After(first);
    cluster.disk(cluster.After(target)).delay = 3 * kTimeoutMicros;
    cluster.ExpectSteadyService(first);
    Driver& leader = cluster.driver(first);
    const Term term = leader.state().current_term;
    const int64_t needed = leader.MicrosNeededAfterHandover();
    EXPECT_EQ(needed > kTimeoutMicros, size == 3) << "only three voters need the slow one";
    ASSERT_TRUE(leader.TransferLeadership(cluster.driver(target).state().id, [](const Answer&) {}).ok());
    cluster.clock().Advance(kTimeoutMicros / 5 + needed);
    cluster.Stop(first);
    cluster.ExpectSteadyService(target);
    EXPECT_EQ(cluster.driver(target).state().current_term, term + 1);
  }
}

TEST(SpeedsTest, ALeaderKeepsItsLeaseOnALinkThatIsLongerThanTheHeartbeatInterval) {
  PacedCluster cluster(3);
  cluster.options.core.lease_micros = kTimeoutMicros * 9 / 10;
  cluster.SetSpeed(kFastSyncMicros, /*round_trip_micros=*/kTimeoutMicros / 3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  cluster.clock().Advance(4 * kTimeoutMicros);
  for (int i = 0; i < 1000; ++i) {
    cluster.clock().Advance(kTimeoutMicros / 50);
    ASSERT_GT(cluster.driver(leader).state().leading.lease_until_micros, cluster.clock().ReadMonotonic().micros) << i;
  }
}

TEST(SpeedsTest, ALeaderIsConfirmedAndItsEntriesAreSeenWhileAFollowersDiskIsBusy) {
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  cluster.clock().Advance(kTimeoutMicros);
  cluster.disk(cluster.After(leader)).delay = 3'000'000;
  ASSERT_TRUE(cluster.Propose(leader, "key=value").ok());
  Driver& follower = cluster.driver(cluster.After(leader));
  std::string unapplied;
  const auto look = [&](const Answer& answer) {
    ASSERT_TRUE(answer.ok());
    follower.VisitUnapplied([&](std::string_view command) { return !unapplied.append(command).empty(); });
  };
  ASSERT_TRUE(follower.ConfirmLeader(look).ok());
  cluster.clock().Advance(kTimeoutMicros);
  EXPECT_EQ(unapplied, "key=value");
  EXPECT_TRUE(follower.state().confirmed_reads.empty());
  cluster.clock().Advance(3'000'000);
  EXPECT_NEAR(follower.headway().latency_micros, 3'000'000, kTimeoutMicros);
}

TEST(SpeedsTest, TheReadsOfADistantFollowerDoNotMultiplyTheHeartbeats) {
  constexpr int kReads = 200;
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_TRUE(cluster.Propose(leader, "key=value").ok());
  const uint32_t distant = cluster.After(leader);
  cluster.distance_micros[distant] = kTimeoutMicros / 4;
  cluster.clock().Advance(kTimeoutMicros);
  const uint64_t before = cluster.driver(leader).state().leading.round;
  int answered = 0;
  const auto count = [&answered](const Answer& answer) { answered += answer.ok() ? 1 : 0; };
  for (int i = 0; i < kReads; ++i) {
    EXPECT_TRUE(cluster.driver(distant).Read("key", ReadLevel::kLinearizable, count).ok());
    cluster.clock().Advance(kTimeoutMicros / 10);
  }
  cluster.clock().Advance(kTimeoutMicros);
  EXPECT_EQ(answered, kReads);
  EXPECT_LE(cluster.driver(leader).state().leading.round - before, uint64_t{15} * kReads);
}

TEST(SpeedsTest, OnALongLinkTheVoteIsNotSplit) {
  PacedCluster cluster(3);
  cluster.SetSpeed(kFastSyncMicros, /*round_trip_micros=*/150'000);
  cluster.StartAll();
  for (int crash = 0; crash < 40; ++crash) {
    const uint32_t leader = cluster.AwaitLeader();
    cluster.clock().Advance(8 * kTimeoutMicros + 1000 * crash);
    const Term term = cluster.driver(leader).state().current_term;
    cluster.FailOver(leader);
    EXPECT_EQ(cluster.driver(cluster.After(leader)).state().current_term, term + 1) << crash;
    ASSERT_EQ(cluster.Start(leader), absl::OkStatus());
  }
}

TEST(SpeedsTest, AFastCandidateLearnsFromTheFirstLateVoteHowLongToWait) {
  constexpr int64_t kSyncMicros = 3 * kTimeoutMicros;
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  cluster.disk(cluster.After(leader)).delay = kSyncMicros;
  ASSERT_EQ(cluster.Propose(leader, "key=value").status, absl::OkStatus());
  cluster.clock().Advance(4 * kSyncMicros);
  // The slow voter writes the first vote, the newest one, and the leader's first entry.
  EXPECT_LE(cluster.FailOver(leader), 4 * kTimeoutMicros + 4 * kSyncMicros);
}

TEST(SpeedsTest, LeadershipMovesOverALinkThatIsLongerThanTheElectionTimeout) {
  PacedCluster cluster(3);
  cluster.SetSpeed(kFastSyncMicros, /*round_trip_micros=*/3 * kTimeoutMicros);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(leader));
  cluster.clock().Advance(8 * kTimeoutMicros);
  const Term term = cluster.driver(leader).state().current_term;
  const State& target = cluster.driver(cluster.After(leader)).state();
  ASSERT_TRUE(cluster.driver(leader).TransferLeadership(target.id, [](const Answer&) {}).ok());
  cluster.clock().Advance(20 * kTimeoutMicros);
  EXPECT_EQ(target.role, Role::kLeader);
  EXPECT_EQ(target.current_term, term + 1);
}

TEST(SpeedsTest, ALeaderWithALeaseWaitsForATargetWhoseSyncOutlastsTheTransfer) {
  PacedCluster cluster(3);
  cluster.options.core.lease_micros = kTimeoutMicros * 9 / 10;
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  cluster.clock().Advance(kTimeoutMicros);
  cluster.disk(cluster.After(leader)).delay = 5 * kTimeoutMicros;
  ASSERT_EQ(cluster.Propose(leader, "key=value").status, absl::OkStatus());
  cluster.clock().Advance(20 * kTimeoutMicros);
  const State& target = cluster.driver(cluster.After(leader)).state();
  ASSERT_TRUE(cluster.driver(leader).TransferLeadership(target.id, [](const Answer&) {}).ok());
  cluster.clock().Advance(6 * kTimeoutMicros);
  EXPECT_EQ(target.role, Role::kLeader);
}

TEST(SpeedsTest, ATransferWhoseTargetCrashesPausesWritesForTwoTimeoutsAndTwoWrites) {
  for (const int64_t sync_micros : {kFastSyncMicros, 3 * kTimeoutMicros}) {
    for (int phase = 0; phase < 14; ++phase) {
      SCOPED_TRACE(testing::Message() << "syncs of " << sync_micros << " us, phase " << phase);
      PacedCluster cluster(3);
      cluster.SetSpeed(sync_micros, 0);
      cluster.StartAll();
      const uint32_t first = cluster.AwaitLeader();
      ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(first));
      cluster.clock().Advance(phase * kTimeoutMicros / 2);
      Driver& leader = cluster.driver(first);
      const NodeId target = cluster.driver(cluster.After(first)).state().id;
      ASSERT_TRUE(leader.TransferLeadership(target, [](const Answer&) {}).ok());
      cluster.Stop(target.number);
      cluster.clock().Advance(kTimeoutMicros / 2);
      ASSERT_TRUE(leader.state().transfer.has_value());
      cluster.clock().Advance(kTimeoutMicros * 3 / 2 + 2 * sync_micros);
      EXPECT_FALSE(leader.state().transfer.has_value());
      cluster.ExpectSteadyService(first);
    }
  }
}

TEST(SpeedsTest, ATransferEndsSoonOnSlowDisksIfItsTargetGoesOnFollowing) {
  for (int phase = 0; phase < 14; ++phase) {
    SCOPED_TRACE(phase);
    PacedCluster cluster(3);
    cluster.SetSpeed(3 * kTimeoutMicros, 0);
    cluster.StartAll();
    const uint32_t first = cluster.AwaitLeader();
    ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(first));
    ASSERT_TRUE(cluster.AwaitAllApplied());
    cluster.clock().Advance((phase + 1) * kTimeoutMicros / 2);
    Driver& leader = cluster.driver(first);
    const NodeId target = cluster.driver(cluster.After(first)).state().id;
    Answer result;
    ASSERT_TRUE(leader.TransferLeadership(target, [&result](const Answer& answer) { result = answer; }).ok());
    cluster.cut_off = {target.number};
    cluster.clock().Advance(kTimeoutMicros / 2);
    ASSERT_TRUE(leader.state().transfer.has_value() && leader.state().transfer->timeout_now_sent);
    cluster.cut_off = {};
    cluster.clock().Advance(3 * kTimeoutMicros);
    EXPECT_EQ(result.reason, effect::Reason::kTimedOut);
    cluster.ExpectSteadyService(first);
  }
}

TEST(SpeedsTest, ALeaderStaysWhenAllDisksSlowDownAtOnce) {
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  cluster.SetSpeed(3'000'000, 0);
  cluster.ExpectSteadyService(leader);
}

TEST(SpeedsTest, ALeaderWithTheOnlySlowDiskHandsOverAtOnce) {
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t slow = cluster.AwaitLeader();
  cluster.disk(slow).delay = 3'000'000;
  const int64_t start = cluster.clock().now_micros();
  ASSERT_TRUE(cluster.driver(slow).Propose(SharedBytes("key=value"), [](const Answer&) {}).ok());
  ASSERT_TRUE(cluster.clock().RunUntil([&] { return cluster.driver(slow).state().role != Role::kLeader; }));
  const uint32_t leader = cluster.AwaitLeader();
  EXPECT_NE(leader, slow);
  EXPECT_LE(cluster.clock().now_micros() - start, 3 * kTimeoutMicros);
  cluster.ExpectSteadyService(leader);
}

TEST(SpeedsTest, ALeaderAmongSlowDisksMayTakeSeveralSyncsForOneWrite) {
  for (int phase = 0; phase < 30; ++phase) {
    PacedCluster cluster(3);
    cluster.SetSpeed(kTimeoutMicros, 0);
    cluster.StartAll();
    const uint32_t leader = cluster.AwaitLeader();
    cluster.ExpectSteadyService(leader);
    const Term term = cluster.driver(leader).state().current_term;
    cluster.clock().Advance(phase * kTimeoutMicros / 10);
    cluster.disk(leader).delay = 7 * kTimeoutMicros / 2;
    ASSERT_EQ(cluster.Propose(leader, "key=value").status, absl::OkStatus());
    cluster.clock().Advance(10 * kTimeoutMicros);
    EXPECT_EQ(cluster.driver(leader).state().current_term, term) << phase;
  }
}

TEST(SpeedsTest, AFastNodeWaitsForTheSlowVoterThatItNeeds) {
  PacedCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_TRUE(cluster.AwaitAllApplied());
  cluster.disk(cluster.After(leader)).delay = 3'000'000;
  cluster.FailOver(leader);
  cluster.ExpectSteadyService(cluster.AwaitLeader());
}

TEST(SpeedsTest, FailoverIsQuickAgainAfterASlowPeriodWithoutWrites) {
  PacedCluster cluster(3);
  cluster.SetSpeed(3'000'000, 600'000);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(leader));
  cluster.clock().Advance(10'000'000);
  cluster.SetSpeed(kFastSyncMicros, 0);
  cluster.clock().Advance(10'000'000);
  EXPECT_LE(cluster.FailOver(leader), 2 * kTimeoutMicros + 10 * kFastSyncMicros);
}

TEST(SpeedsTest, ALongPartitionDoesNotSlowTheElectionAfterIt) {
  PacedCluster cluster(3);
  cluster.StartAll();
  ASSERT_NE(cluster.AwaitLeader(), 0U);
  cluster.cut_off = {1, 2, 3};
  cluster.clock().Advance(60'000'000);
  cluster.cut_off.clear();
  const int64_t start = cluster.clock().now_micros();
  ASSERT_NE(cluster.AwaitLeader(), 0U);
  EXPECT_LE(cluster.clock().now_micros() - start, 2 * kTimeoutMicros + 10 * kFastSyncMicros);
}

TEST(SpeedsTest, ALeaderOnSlowDisksStepsDownSoonWhenItIsCutOff) {
  PacedCluster cluster(3);
  cluster.SetSpeed(3'000'000, 0);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_NO_FATAL_FAILURE(cluster.ExpectSteadyService(leader));
  cluster.cut_off = {leader};
  cluster.clock().Advance(4 * kTimeoutMicros);
  EXPECT_NE(cluster.driver(leader).state().role, Role::kLeader);
}

class SuccessionTest : public testing::Test {
 protected:
  static constexpr NodeId kSelf{1, 0};
  static constexpr NodeId kTarget{2, 0};

  void Step(const Effect& effect) {
    EffectSink effects;
    effects.Add(effect);
    handover_.OnStep({.now = {.micros = now_micros_}}, state_, effects);
  }
  void Become(Role role, NodeId leader) {
    state_.role = role;
    Step(effect::RoleChanged{role, ++state_.current_term, leader});
  }

  // Lets the node lead and hand over, and returns for how many timeouts it then leaves the election to the others.
  int64_t LeadAndHandOver() {
    Become(Role::kLeader, kSelf);
    Step(effect::Send{{kSelf, kTarget, state_.current_term, TimeoutNow{}}});
    Become(Role::kFollower, kNoNode);
    int64_t timeouts = 0;
    for (; timeouts < 1000 && handover_.SuccessionDelay(now_micros_, state_) > 0; ++timeouts)
      now_micros_ += kTimeoutMicros;
    return timeouts;
  }

 private:
  MemoryClock clock_;
  Latencies latencies_{kTimeoutMicros};
  PeerActivity activity_{clock_, kTimeoutMicros};
  Handover handover_{kTimeoutMicros, latencies_, activity_};
  State state_;
  int64_t now_micros_ = 0;
};

TEST_F(SuccessionTest, ALeaderThatSucceedsItselfWaitsTwiceAsLongUpToABound) {
  for (const int64_t timeouts : {0, 1, 2, 4, 8, 16, 32, 64, 64}) EXPECT_EQ(LeadAndHandOver(), timeouts);
}

TEST_F(SuccessionTest, AnotherLeaderResetsTheWait) {
  LeadAndHandOver();
  ASSERT_GT(LeadAndHandOver(), 0);
  Become(Role::kFollower, kTarget);
  EXPECT_EQ(LeadAndHandOver(), 0);
}

}  // namespace
}  // namespace lockstep::runtime
