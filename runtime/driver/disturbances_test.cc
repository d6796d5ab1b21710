// A short disturbance costs no election, a crash costs little time, and neither leaves an outcome or a lease in doubt.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "runtime/driver/testing/memory_cluster.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kSecond = 1'000'000;

class DisturbedCluster : public MemoryCluster {
 public:
  explicit DisturbedCluster(uint32_t size = 3) : MemoryCluster(size), size_(size) {
    options.election_timeout_micros = kSecond;
    options.heartbeat_micros = kSecond / 10;
    options.election_spread_percent = 50;
  }

  uint32_t After(uint32_t number) const { return number % size_ + 1; }
  Term term(uint32_t number) { return driver(number).state().current_term; }
  int64_t timeout(uint32_t number) { return driver(number).headway().timeout_micros; }

  // Starts the nodes that do not run yet, and returns the leader once all is quiet.
  uint32_t Settle() {
    StartAll();
    const uint32_t leader = AwaitLeader();
    clock().Advance(kSecond);
    return leader;
  }
  void Lead(uint32_t number) {
    const uint32_t leader = Settle();
    if (leader == number) return;
    ASSERT_TRUE(Await([&](const AnswerDone& done) {
                  return driver(leader).TransferLeadership({number, 0}, done);
                }).ok());
    clock().Advance(kSecond);
  }
  void Silence(uint32_t number, int64_t micros) {
    cut_off = {number};
    clock().Advance(micros);
    cut_off = {};
  }
  // Tells the other nodes that the port of `number` refuses connections.
  void ReportGone(uint32_t number) {
    for (uint32_t other = After(number); other != number; other = After(other)) driver(other).OnPeerGone({number, 0});
  }
  int64_t MicrosUntilLeader() {
    const int64_t start = clock().now_micros();
    EXPECT_NE(AwaitLeader(), 0U);
    return clock().now_micros() - start;
  }
  // Proposes a command, and returns where its answer will be.
  const std::optional<Answer>& Begin(uint32_t number, const std::string& command) {
    EXPECT_TRUE(driver(number).Propose(SharedBytes(command), [this](const Answer& answer) { answer_ = answer; }).ok());
    return answer_;
  }
  ~DisturbedCluster() {
    for (uint32_t number = 1; number <= size_; ++number) Stop(number);
  }

 private:
  const uint32_t size_;
  std::optional<Answer> answer_;
};

// ---- Silence is not death.

// The parameter is the time between two deliveries, in election timeouts.
using BurstTest = testing::TestWithParam<double>;

TEST_P(BurstTest, LinksThatDeliverInBurstsSoonCauseNoMoreElections) {
  const auto burst_millis = static_cast<int64_t>(GetParam() * 1000);
  DisturbedCluster cluster;
  cluster.Settle();
  Term halfway = 0;
  for (int64_t millis = 0; millis < 60 * burst_millis; millis += 10) {
    cluster.link_micros = 1000 * (burst_millis - millis % burst_millis);
    if (millis <= 30 * burst_millis) halfway = cluster.term(1);
    cluster.clock().Advance(10'000);
  }
  EXPECT_EQ(cluster.term(1), halfway);
  EXPECT_TRUE(cluster.Propose(cluster.AwaitLeader(), "key=value").ok());
}

INSTANTIATE_TEST_SUITE_P(Lengths, BurstTest, testing::Values(0.6, 1.6, 2.4, 4.0, 8.0));

TEST(DisturbancesTest, ANeedlessElectionLengthensTheTimeoutUntilAQuietPeriodHasPassed) {
  DisturbedCluster cluster;
  const uint32_t first = cluster.Settle();
  const uint32_t follower = cluster.After(first);
  ASSERT_EQ(cluster.timeout(follower), kSecond);
  cluster.Silence(first, 16 * kSecond / 10);
  cluster.clock().Advance(2 * kSecond);
  EXPECT_EQ(cluster.timeout(follower), 3 * kSecond / 2);
  cluster.clock().Advance(20 * kSecond);
  EXPECT_EQ(cluster.timeout(follower), 3 * kSecond / 2) << "short gaps do not displace the worst one";
  cluster.clock().Advance(45 * kSecond);
  EXPECT_EQ(cluster.timeout(follower), kSecond);
}

TEST(DisturbancesTest, AUsefulElectionDoesNotLengthenTheTimeout) {
  DisturbedCluster cluster;
  const uint32_t first = cluster.Settle();
  cluster.Silence(first, 5 * kSecond);
  cluster.clock().Advance(2 * kSecond);
  EXPECT_EQ(cluster.timeout(cluster.After(first)), kSecond);
  EXPECT_EQ(cluster.timeout(cluster.After(cluster.After(first))), kSecond);
}

TEST(DisturbancesTest, TheRefusalsOfARestartedLeaderDoNotLengthenTheTimeout) {
  DisturbedCluster cluster;
  const uint32_t leader = cluster.Settle();
  const uint32_t follower = cluster.After(leader);
  cluster.Stop(leader);
  ASSERT_TRUE(cluster.Start(leader).ok());
  for (const int64_t micros : {kSecond * 3 / 4, kSecond / 20}) {
    ASSERT_TRUE(cluster.driver(follower).Read("key", ReadLevel::kLinearizable, [](const Answer&) {}).ok());
    cluster.clock().Advance(micros);
  }
  EXPECT_EQ(cluster.timeout(follower), kSecond);
}

TEST(DisturbancesTest, TransfersDoNotLengthenTheTimeout) {
  for (const bool goes_back : {true, false}) {
    DisturbedCluster cluster;
    uint32_t leader = cluster.Settle();
    for (int transfer = 0; transfer < 4; ++transfer) {
      leader = goes_back && transfer % 2 == 1 ? cluster.After(cluster.After(leader)) : cluster.After(leader);
      const Term term = cluster.term(leader);
      ASSERT_TRUE(cluster
                      .Await([&](const AnswerDone& done) {
                        return cluster.driver(cluster.AwaitLeader()).TransferLeadership({leader, 0}, done);
                      })
                      .ok());
      cluster.clock().Advance(3 * kSecond / 2);
      ASSERT_EQ(cluster.term(leader), term + 1);
      for (const uint32_t node : {1, 2, 3}) EXPECT_EQ(cluster.timeout(node), kSecond) << goes_back << transfer;
    }
  }
}

TEST(DisturbancesTest, EvidenceOfACrashBringsASuccessorWithinAQuarterOfTheTimeout) {
  for (const uint32_t size : {3, 5}) {
    DisturbedCluster cluster(size);
    for (int crash = 0; crash < 20; ++crash) {
      const uint32_t leader = cluster.Settle();
      const Term term = cluster.term(leader);
      cluster.Stop(leader);
      cluster.ReportGone(leader);
      EXPECT_LE(cluster.MicrosUntilLeader(), kSecond / 4) << size << " nodes, crash " << crash;
      EXPECT_EQ(cluster.term(cluster.AwaitLeader()), term + 1);
      EXPECT_EQ(cluster.timeout(cluster.After(leader)), kSecond);
    }
  }
}

TEST(DisturbancesTest, FalseEvidenceAtOneFollowerDeposesNobody) {
  DisturbedCluster cluster;
  cluster.options.heartbeat_micros = kSecond / 3;
  const uint32_t leader = cluster.Settle();
  const Term term = cluster.term(leader);
  cluster.messages.clear();
  for (int i = 0; i < 100; ++i) {
    cluster.driver(cluster.After(leader)).OnPeerGone({leader, 0});
    cluster.clock().Advance(kSecond / 5);
  }
  EXPECT_GT(cluster.messages["RequestVote"], 0);
  EXPECT_EQ(cluster.term(leader), term);
}

TEST(DisturbancesTest, ASuddenDelayThatFollowersTolerateDeposesNoLeader) {
  for (int64_t tenths = 0; tenths < 10; ++tenths) {
    DisturbedCluster cluster;
    const uint32_t leader = cluster.Settle();
    const Term term = cluster.term(leader);
    cluster.clock().Advance(tenths * kSecond / 10);
    cluster.link_micros = 8 * kSecond / 10;
    cluster.clock().Advance(20 * kSecond);
    EXPECT_EQ(cluster.driver(leader).state().role, Role::kLeader) << tenths;
    EXPECT_EQ(cluster.term(leader), term) << tenths;
  }
}

TEST(DisturbancesTest, ALeaderThatIsCutOffStepsDownWithinTwoTimeouts) {
  for (int64_t tenths = 0; tenths < 10; ++tenths) {
    DisturbedCluster cluster;
    const uint32_t leader = cluster.Settle();
    cluster.clock().Advance(tenths * kSecond / 10);
    cluster.Silence(leader, 2 * kSecond);
    EXPECT_NE(cluster.driver(leader).state().role, Role::kLeader) << tenths;
  }
}

// The parameter is the time in milliseconds for which the links hold everything back, before they deliver it in order.
using CutTest = testing::TestWithParam<int64_t>;

TEST_P(CutTest, TheLateHeartbeatsOfALeaderThatHasSteppedDownDelayNoElection) {
  DisturbedCluster cluster;
  const uint32_t leader = cluster.Settle();
  for (int64_t millis = 0; millis < GetParam(); ++millis) {
    cluster.link_micros = 990 * (GetParam() - millis);
    cluster.clock().Advance(1000);
  }
  cluster.link_micros = 0;
  ASSERT_NE(cluster.driver(leader).state().role, Role::kLeader);
  EXPECT_LE(cluster.MicrosUntilLeader(), kSecond / 2);
}

INSTANTIATE_TEST_SUITE_P(Lengths, CutTest, testing::Values(2050, 2500, 4000));

TEST(DisturbancesTest, ANodeThatHasPromisedNothingBeginsItsFirstElectionEarly) {
  DisturbedCluster cluster;
  cluster.options.first_election_micros = kSecond / 4;
  cluster.options.core.lease_micros = kSecond / 2;
  cluster.StartAll();
  EXPECT_LT(cluster.MicrosUntilLeader(), kSecond / 2);
  for (const uint32_t number : {1, 2, 3}) cluster.Stop(number);
  cluster.StartAll();
  EXPECT_GE(cluster.MicrosUntilLeader(), kSecond) << "a restarted node may have promised a lease";
}

// ---- Leases rely only on promises.

struct LeadingWatch final : DriverObserver {
  void OnLeading(Term) override { leads = true; }
  void OnSteppingDown(Term) override { leads = false; }
  bool leads = false;
};

class PromiseTest : public testing::Test {
 protected:
  void Start(uint32_t number, int64_t timeout_micros, bool has_lease = true) {
    cluster_.options.election_timeout_micros = timeout_micros;
    cluster_.options.core.lease_micros = has_lease ? timeout_micros / 5 * 4 : 0;
    cluster_.observers[number] = &watches_.at(number);
    ASSERT_EQ(cluster_.Start(number), absl::OkStatus());
  }
  bool Leads(uint32_t number) { return cluster_.driver(number).state().role == Role::kLeader; }
  // Expects that the lease of node 1, which is cut off, ends before another node leads.
  void ExpectNoOverlap() {
    ASSERT_TRUE(watches_[1].leads);
    ASSERT_TRUE(cluster_.clock().RunUntil([this] { return Leads(2) || Leads(3); }));
    EXPECT_FALSE(watches_[1].leads);
  }

  std::array<LeadingWatch, 4> watches_;
  DisturbedCluster cluster_;
};

TEST_F(PromiseTest, ALeaderWithALongerTimeoutGetsOnlyWhatItsFollowersPromise) {
  for (const uint32_t number : {1, 2, 3}) Start(number, number == 1 ? 4 * kSecond : kSecond);
  cluster_.Lead(1);
  cluster_.cut_off = {1};
  ExpectNoOverlap();
}

TEST_F(PromiseTest, EvidenceOfACrashBreaksNoPromise) {
  for (const uint32_t number : {1, 2, 3}) Start(number, kSecond);
  cluster_.Lead(1);
  cluster_.cut_off = {1};
  cluster_.ReportGone(1);
  ExpectNoOverlap();
}

// The parameter says whether the leader's program sees the lease through lease reads, or else through OnLeading.
class VisibleLeaseTest : public PromiseTest, public testing::WithParamInterface<bool> {};

TEST_P(VisibleLeaseTest, BindsEveryFollower) {
  for (const uint32_t number : {1, 2, 3}) {
    cluster_.options.serves_lease_reads = number == 1 && GetParam();
    cluster_.options.reports_leading = number == 1 && !GetParam();
    Start(number, kSecond);
  }
  // What an earlier leader has allowed does not hold for the target of its transfer.
  cluster_.Lead(2);
  cluster_.Lead(1);
  const int64_t until = cluster_.driver(1).state().leading.lease_until_micros;
  ASSERT_GT(until, cluster_.clock().now_micros() + kSecond / 2);
  cluster_.cut_off = {1};
  cluster_.ReportGone(1);
  ASSERT_TRUE(cluster_.clock().RunUntil([this] { return Leads(2) || Leads(3); }));
  EXPECT_GT(cluster_.clock().now_micros(), until);
}

INSTANTIATE_TEST_SUITE_P(Views, VisibleLeaseTest, testing::Bool());

TEST_F(PromiseTest, ALeaseThatNoProgramSeesDelaysNoFailover) {
  cluster_.options.serves_lease_reads = false;
  for (const uint32_t number : {1, 2, 3}) {
    cluster_.options.reports_leading = number != 1;
    Start(number, kSecond);
  }
  cluster_.Lead(1);
  EXPECT_FALSE(watches_[1].leads);
  cluster_.Stop(1);
  cluster_.ReportGone(1);
  EXPECT_LE(cluster_.MicrosUntilLeader(), kSecond / 4);
  EXPECT_TRUE(cluster_.clock().RunUntil([this] { return watches_[2].leads || watches_[3].leads; }, kSecond / 4));
}

// Release 0.4.0 votes within a lease, and says how much of it may be left.
TEST_F(PromiseTest, AVoteWithinAFormerLeaseCountsOnlyAfterIt) {
  for (const uint32_t number : {1, 2, 3}) Start(number, kSecond);
  cluster_.Lead(1);
  cluster_.cut_off = {1, 2, 3};
  const Term term = cluster_.term(2);
  const auto receive = [this](Term of, const MessageBody& body) {
    cluster_.driver(2).Receive({.message = {{1, 0}, {2, 0}, of, body}, .former_lease_micros = kSecond / 4});
    cluster_.clock().Advance(kSecond / 5);
    const Role before = cluster_.driver(2).state().role;
    cluster_.clock().Advance(kSecond / 10);
    return std::pair(before, cluster_.driver(2).state().role);
  };
  EXPECT_EQ(receive(term, TimeoutNow{}), std::pair(Role::kFollower, Role::kCandidate));
  EXPECT_EQ(receive(term + 1, RequestVoteReply{term + 1, false, true}), std::pair(Role::kCandidate, Role::kLeader));
}

TEST_F(PromiseTest, ARestartWithAShorterTimeoutKeepsTheFormerPromise) {
  for (const uint32_t number : {1, 2, 3}) Start(number, number == 3 ? kSecond : 4 * kSecond);
  cluster_.Lead(1);
  cluster_.cut_off = {1};
  cluster_.Stop(2);
  cluster_.options.former_promise_micros = 4 * kSecond;
  Start(2, kSecond);
  ExpectNoOverlap();
}

TEST_F(PromiseTest, ALeaderToWhichNobodyPromisesALeaseHandsOver) {
  for (const uint32_t number : {1, 2, 3}) Start(number, number == 1 ? kSecond / 2 : kSecond, /*has_lease=*/number == 1);
  ASSERT_EQ(cluster_.AwaitLeader(), 1U);
  const auto has_other_leader = [this] { return cluster_.driver(1).state().leader.number > 1; };
  cluster_.clock().RunUntil([&] { return watches_[1].leads || has_other_leader(); });
  EXPECT_TRUE(has_other_leader());
}

// ---- A former leader learns the outcomes of its proposals.

TEST(OpenOutcomesTest, AProposalThatTheSuccessorCommitsGetsItsReply) {
  DisturbedCluster cluster;
  const uint32_t first = cluster.Settle();
  cluster.link_micros = 1000;
  const std::optional<Answer>& answer = cluster.Begin(first, "key=value");
  cluster.clock().Advance(1500);
  cluster.Silence(first, 4 * kSecond);
  ASSERT_NE(cluster.driver(first).state().role, Role::kLeader);
  ASSERT_FALSE(answer.has_value());
  cluster.clock().Advance(kSecond);
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer.value_or(Answer()).status, absl::OkStatus());
  EXPECT_EQ(cluster.Read(cluster.AwaitLeader(), "key", ReadLevel::kLinearizable).reply, "value");
}

// The parameter is the number of entries that precede the proposal, and that are lost with it.
using LostProposalTest = testing::TestWithParam<int>;

TEST_P(LostProposalTest, IsRefusedAndMayBeRepeated) {
  DisturbedCluster cluster;
  const uint32_t first = cluster.Settle();
  cluster.cut_off = {first};
  for (int i = 0; i < GetParam(); ++i) {
    ASSERT_TRUE(cluster.driver(first).Propose(SharedBytes("other=value"), [](const Answer&) {}).ok());
  }
  const std::optional<Answer>& answer = cluster.Begin(first, "key=value");
  cluster.Silence(first, 4 * kSecond);
  cluster.clock().Advance(kSecond);
  EXPECT_TRUE(absl::IsUnavailable(answer.value_or(Answer()).status));
  EXPECT_NE(cluster.Read(cluster.AwaitLeader(), "key", ReadLevel::kLinearizable).reply, "value");
}

INSTANTIATE_TEST_SUITE_P(Positions, LostProposalTest, testing::Values(0, 5));

TEST(OpenOutcomesTest, AFormerLeaderThatStaysCutOffAnswersUnknown) {
  DisturbedCluster cluster;
  const uint32_t first = cluster.Settle();
  cluster.cut_off = {first};
  std::optional<Answer> repeatable;
  const auto keep = [&repeatable](const Answer& answer) { repeatable = answer; };
  ASSERT_TRUE(cluster.driver(first).ProposeRepeatable(SharedBytes("other=value"), keep).ok());
  const std::optional<Answer>& answer = cluster.Begin(first, "key=value");
  cluster.clock().Advance(3 * kSecond);
  EXPECT_TRUE(absl::IsUnknown(repeatable.value_or(Answer()).status));
  EXPECT_FALSE(answer.has_value());
  cluster.clock().Advance(5 * kSecond);
  EXPECT_TRUE(absl::IsUnknown(answer.value_or(Answer()).status));
}

// ---- Leadership goes to a member that can serve at once.

TEST(DisturbancesTest, ApplyDelayGrowsWhileADiskHangs) {
  DisturbedCluster cluster;
  const uint32_t leader = cluster.Settle();
  Driver& follower = cluster.driver(cluster.After(leader));
  cluster.disk(cluster.After(leader)).delay = 5 * kSecond;
  ASSERT_TRUE(cluster.Propose(leader, "key=value").ok());
  cluster.clock().Advance(3 * kSecond);
  EXPECT_NEAR(follower.headway().apply_delay_micros, 3 * kSecond, 0.1 * kSecond);
  cluster.clock().Advance(3 * kSecond);
  EXPECT_EQ(follower.headway().apply_delay_micros, 0);
}

}  // namespace
}  // namespace lockstep::runtime
