// Tests leadership notifications, and the timestamps that a leader writes into commands.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/driver/testing/memory_cluster.h"
#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kDayMillis = 86'400'000;

// Watch tracks which node acts as the leader, and checks that there is at most one.
class Watch final : public DriverObserver {
 public:
  Watch(uint32_t number, std::map<uint32_t, Term>& acting) : number_(number), acting_(acting) {}
  void OnLeading(Term term) override {
    EXPECT_TRUE(acting_.empty()) << "node " << number_ << " begins while node " << acting_.begin()->first << " acts";
    acting_[number_] = term;
  }
  void OnSteppingDown(Term term) override {
    EXPECT_EQ(acting_[number_], term);
    acting_.erase(number_);
  }

 private:
  const uint32_t number_;
  std::map<uint32_t, Term>& acting_;
};

class LeadershipTest : public testing::Test {
 protected:
  LeadershipTest() {
    cluster_.options.core.lease_micros = 400'000;
    for (uint32_t number = 1; number <= 3; ++number) {
      watches_.push_back(std::make_unique<Watch>(number, acting_));
      cluster_.observers[number] = watches_.back().get();
    }
  }
  uint32_t AwaitActing() {
    EXPECT_TRUE(cluster_.clock().RunUntil([this] { return !acting_.empty(); }));
    return acting_.empty() ? 0 : acting_.begin()->first;
  }

  std::map<uint32_t, Term> acting_;
  std::vector<std::unique_ptr<Watch>> watches_;
  MemoryCluster cluster_{3};
};

TEST_F(LeadershipTest, ALeaderThatIsCutOffEndsBeforeTheNextBegins) {
  cluster_.StartAll();
  for (int round = 0; round < 5; ++round) {
    const uint32_t leader = AwaitActing();
    const Term term = acting_[leader];
    cluster_.cut_off = {leader};
    ASSERT_TRUE(cluster_.clock().RunUntil([&] { return !acting_.empty() && acting_.begin()->first != leader; }));
    EXPECT_GT(acting_.begin()->second, term);
    cluster_.cut_off.clear();
    cluster_.clock().Advance(2'000'000);
  }
}

TEST_F(LeadershipTest, ALeaderThatHandsOverEndsFirst) {
  cluster_.StartAll();
  const uint32_t leader = AwaitActing();
  const NodeId next{leader % 3 + 1, 0};
  const Answer answer = cluster_.Await(
      [&](AnswerDone done) { return cluster_.driver(leader).TransferLeadership(next, std::move(done)); });
  ASSERT_TRUE(answer.status.ok()) << answer.status;
  EXPECT_EQ(AwaitActing(), next.number);
}

// The target of a leadership transfer may be elected before the old leader's lease expires. A lease read therefore
// needs a quorum as soon as the transfer starts, even in the same event loop iteration.
TEST_F(LeadershipTest, LeaseReadNeedsAQuorumAfterATransferStarts) {
  cluster_.StartAll();
  const uint32_t leader = AwaitActing();
  ASSERT_TRUE(cluster_.Propose(leader, "a=1").status.ok());
  cluster_.clock().Advance(200'000);
  const int64_t asked = cluster_.clock().now_micros();
  int64_t answered = 0;
  const auto done = [&](const Answer&) { answered = cluster_.clock().now_micros(); };
  ASSERT_TRUE(cluster_.driver(leader).Read("a", ReadLevel::kLease, done).ok());
  ASSERT_TRUE(cluster_.clock().RunUntil([&] { return answered != 0; }));
  EXPECT_EQ(answered, asked) << "no lease";

  answered = 0;
  ASSERT_TRUE(cluster_.driver(leader).Read("a", ReadLevel::kLease, done).ok());
  ASSERT_TRUE(cluster_.driver(leader).TransferLeadership({leader % 3 + 1, 0}, [](const Answer&) {}).ok());
  ASSERT_TRUE(cluster_.clock().RunUntil([&] { return answered != 0; }));
  EXPECT_GT(answered, asked);
}

TEST_F(LeadershipTest, NoNotificationsWithoutLeases) {
  cluster_.options.core.lease_micros = 0;
  cluster_.StartAll();
  ASSERT_NE(cluster_.AwaitLeader(), 0u);
  cluster_.clock().Advance(5'000'000);
  EXPECT_TRUE(acting_.empty());
}

class SessionMap final : public StateMachine {
 public:
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    sessions.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return sessions.Lookup(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return sessions.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return sessions.Restore(source); }
  TimedCommands* timed() override { return sessions.timed(); }

  MapMachine map;
  SessionMachine sessions{map};
};

// Two clients have correct clocks, and one is a day ahead.
TEST(LogTimeTest, WrongWallClockDoesNotAffectSessionExpiry) {
  MemoryCluster cluster(3);
  cluster.make_machine = [](Files&) { return std::make_unique<SessionMap>(); };
  cluster.StartAll();
  const auto sessions = [&] {
    return dynamic_cast<SessionMap&>(cluster.state_machine(cluster.AwaitLeader())).sessions.session_count();
  };
  const auto propose = [&](const std::string& command) {
    const Answer answer = cluster.Propose(cluster.AwaitLeader(), command);
    EXPECT_TRUE(answer.status.ok()) << answer.status;
    return DecodeSessionReply(answer.reply);
  };
  const int64_t now = 1'700'000'000'000;
  ASSERT_TRUE(propose(EncodeRegisterSession(now, 60'000)).ok());
  ASSERT_TRUE(propose(EncodePlainCommand(now + kDayMillis, "a=1")).ok());
  EXPECT_EQ(sessions(), 1u) << "a clock that is a day ahead has ended it";

  // The commands' timestamps keep advancing after a leader change, so the session expires on time.
  cluster.clock().Advance(40'000'000);
  ASSERT_TRUE(propose(EncodePlainCommand(now, "a=2")).ok());
  EXPECT_EQ(sessions(), 1u);
  const uint32_t leader = cluster.AwaitLeader();
  cluster.Stop(leader);
  ASSERT_TRUE(propose(EncodePlainCommand(0, "a=3")).ok());
  cluster.clock().Advance(40'000'000);
  ASSERT_TRUE(propose(EncodePlainCommand(now - kDayMillis, "a=4")).ok());
  EXPECT_EQ(sessions(), 0u) << "it never ends";
}

}  // namespace
}  // namespace lockstep::runtime
