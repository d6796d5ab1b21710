// Tests state machines that throw or hang.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {
namespace {

using testing::HasSubstr;

class MachineFaultsTest : public GroupFixture {
 protected:
  // Runs `test` on a new cluster for each setup: with and without sessions, and with and without a state machine
  // thread.
  void ForEachSetup(const std::function<void()>& test) {
    for (int variant = 0; variant < 4; ++variant) {
      SCOPED_TRACE(variant);
      processes_.clear();
      disks_.clear();
      setup_.has_sessions = (variant & 1) != 0;
      options_.driver.machine_thread = (variant & 2) != 0;
      Bootstrap();
      test();
    }
  }
};

TEST_F(MachineFaultsTest, AnExceptionInLookupIsAnErrorReply) {
  ForEachSetup([this] {
    const absl::Status status = Read(1, "throw").status;
    EXPECT_EQ(status.code(), absl::StatusCode::kInternal);
    EXPECT_THAT(std::string(status.message()), HasSubstr("no such queue"));
    EXPECT_EQ(Put(1), absl::OkStatus());
    EXPECT_EQ(Read(1, "k").reply, "v");
  });
}

TEST_F(MachineFaultsTest, AnExceptionInApplyStopsTheNodeAndNamesTheIndex) {
  ForEachSetup([this] {
    const Index index = At(1).status().last_index + 3;
    for (const char* const command : {"a=1", "b=2", "throw", "c=3"}) {
      ASSERT_TRUE(
          At(1)
              .Propose(SharedBytes(std::string(command)),
                       [](const Answer& answer) { EXPECT_EQ(answer.status.code(), absl::StatusCode::kUnknown); })
              .ok());
    }
    clock_.Advance(kSecond);
    const std::string why(ProcessOf(1).stopped.message());
    EXPECT_THAT(why, HasSubstr("index " + std::to_string(index) + " "));
    EXPECT_THAT(why, HasSubstr("no such job"));
    EXPECT_FALSE(At(1).status().health().ok());
    EXPECT_FALSE(Read(1, "a", ReadLevel::kStale).status.ok());
  });
}

TEST_F(MachineFaultsTest, AMissingReplyStopsTheNode) {
  ForEachSetup([this] {
    EXPECT_EQ(Propose(1, "no reply").status.code(), absl::StatusCode::kUnknown);
    EXPECT_THAT(std::string(ProcessOf(1).stopped.message()), HasSubstr("added 0 replies for 1 commands"));
  });
}

TEST_F(MachineFaultsTest, AnExceptionInFreezeStopsTheNode) {
  ForEachSetup([this] {
    ProcessOf(1).own.throws_in_freeze = true;
    At(1).TakeSnapshot();
    clock_.Advance(kSecond);
    EXPECT_THAT(std::string(ProcessOf(1).stopped.message()), HasSubstr("cannot freeze"));
  });
}

TEST_F(MachineFaultsTest, ALeaderWhoseApplyHangsReportsItAndHandsOver) {
  options_.driver.machine_thread = true;
  Bootstrap();
  ProcessOf(1).machine_thread.Hang();
  ASSERT_TRUE(At(1).Propose(SharedBytes(std::string("k=v")), [](const Answer&) {}).ok());
  clock_.Advance(options_.driver.apply_timeout_micros - kSecond / 10);
  EXPECT_EQ(At(1).status().health(), absl::OkStatus());
  // This read waits behind the hanging call, and is refused once the stall is detected.
  EXPECT_THAT(std::string(Read(1, "k", ReadLevel::kStale).status.message()), HasSubstr("stalled"));
  clock_.Advance(kSecond);
  EXPECT_EQ(ProcessOf(1).stalls, std::vector{true});
  EXPECT_FALSE(At(1).status().health().ok());
  EXPECT_FALSE(Read(1, "k", ReadLevel::kStale).status.ok());
  const uint32_t leader = At(2).state().leader.number;
  ASSERT_NE(leader, 1);
  EXPECT_EQ(Propose(leader, "k=w").reply, "v");
  ProcessOf(1).machine_thread.Resume();
  clock_.Advance(kSecond);
  EXPECT_EQ(ProcessOf(1).stalls, (std::vector{true, false}));
  EXPECT_EQ(Read(1, "k", ReadLevel::kStale).reply, "w");
}

TEST_F(MachineFaultsTest, ACommandThatHasPausedIsPrefetchedAgain) {
  Bootstrap();
  ProcessOf(1).own.loads_needed = 3;
  EXPECT_EQ(Put(1), absl::OkStatus());
  EXPECT_EQ(ProcessOf(1).own.loads_needed, 0);
}

TEST_F(MachineFaultsTest, ALeaderWhosePrefetchHangsHandsOver) {
  setup_.is_on_disk = true;
  Bootstrap();
  ProcessOf(1).own.loads_needed = 1;
  ProcessOf(1).machine_thread.Hang();
  ASSERT_TRUE(At(1).Propose(SharedBytes(std::string("k=v")), [](const Answer&) {}).ok());
  clock_.Advance(options_.driver.apply_timeout_micros + 2 * kSecond);
  EXPECT_EQ(ProcessOf(1).stalls, std::vector{true});
  EXPECT_NE(At(2).state().leader, Id(1));
  ProcessOf(1).machine_thread.Resume();
  clock_.Advance(kSecond);
  EXPECT_EQ(ProcessOf(1).stalls, (std::vector{true, false}));
  EXPECT_EQ(Read(1, "k", ReadLevel::kStale).reply, "v");
}

TEST_F(MachineFaultsTest, HandOverPassesOverAMemberThatIsStillApplying) {
  options_.driver.machine_thread = true;
  Bootstrap();
  for (const uint32_t slow : {2, 3}) {
    ProcessOf(slow).machine_thread.Hang();
    ASSERT_EQ(Put(1), absl::OkStatus());
    clock_.Advance(kSecond);
    EXPECT_EQ(Await([this](const AnswerDone& done) { At(1).HandOver(done); }), absl::OkStatus());
    EXPECT_EQ(At(1).state().leader, Id(5 - slow));
    ProcessOf(slow).machine_thread.Resume();
    clock_.Advance(kSecond);
    MakeLeader(1);
  }
}

TEST_F(MachineFaultsTest, ANewLeaderThatIsStillApplyingHandsOver) {
  options_.driver.machine_thread = true;
  Bootstrap();
  ProcessOf(2).machine_thread.Hang();
  links_.isolated = {"3"};
  ASSERT_EQ(Put(1), absl::OkStatus());
  processes_.erase(1);
  links_.isolated = {};
  ASSERT_TRUE(clock_.RunUntil([this] { return At(2).state().role == Role::kLeader; })) << "only it has the whole log";
  clock_.Advance(kSecond);
  EXPECT_EQ(Put(3), absl::OkStatus());
}

TEST_F(MachineFaultsTest, AHangingRestoreIsReported) {
  options_.driver.machine_thread = true;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(kSecond);
  At(2).TakeSnapshot();
  clock_.Advance(kSecond);
  ASSERT_EQ(TryStart(2), absl::OkStatus());
  ProcessOf(2).machine_thread.Hang();
  clock_.Advance(options_.driver.apply_timeout_micros + kSecond);
  EXPECT_THAT(std::string(At(2).status().health().message()), HasSubstr("stalled"));
  ProcessOf(2).machine_thread.Resume();
  clock_.Advance(kSecond);
  EXPECT_EQ(ProcessOf(2).stalls, (std::vector{true, false}));
}

TEST_F(MachineFaultsTest, ALeaderWhoseRestoreHangsHandsOver) {
  options_.driver.machine_thread = true;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(kSecond);
  At(2).TakeSnapshot();
  clock_.Advance(kSecond);
  ASSERT_EQ(TryStart(2), absl::OkStatus());
  ProcessOf(2).machine_thread.Hang();
  clock_.Advance(2 * kSecond);
  const auto transfer = [this](const AnswerDone& done) { return At(1).TransferLeadership(Id(2), done); };
  EXPECT_THAT(std::string(AwaitRequest(transfer).status.message()), HasSubstr("lags behind"));
  links_.isolated = {"3"};
  ASSERT_EQ(Put(1), absl::OkStatus());
  processes_.erase(1);
  links_.isolated = {};
  ASSERT_TRUE(clock_.RunUntil([this] { return At(2).state().role == Role::kLeader; })) << "only it has the whole log";
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(Put(3), absl::OkStatus());
}

TEST_F(MachineFaultsTest, TheOnlyWorkingMachineEndsUpLeading) {
  options_.driver.machine_thread = true;
  Bootstrap();
  ProcessOf(1).machine_thread.Hang();
  ProcessOf(2).machine_thread.Hang();
  ASSERT_TRUE(At(1).Propose(SharedBytes(std::string("k=v")), [](const Answer&) {}).ok());
  clock_.Advance(options_.driver.apply_timeout_micros + 2 * kSecond);
  EXPECT_EQ(Read(3, "k").reply, "v");
  EXPECT_EQ(Put(3), absl::OkStatus());
}

TEST_F(MachineFaultsTest, AStalledFollowersBacklogIsBounded) {
  options_.driver.machine_thread = true;
  for (const bool by_bytes : {false, true}) {
    options_.driver.backlog_entries_max = by_bytes ? 1000 : 20;
    options_.driver.backlog_bytes_max = by_bytes ? 60 : 1000;
    Bootstrap();
    ProcessOf(2).machine_thread.Hang();
    for (int i = 0; i < 200; ++i) ASSERT_EQ(Put(1), absl::OkStatus());
    clock_.Advance(kSecond);
    EXPECT_LE(At(2).status().last_index - At(2).status().applied_index, 22);
    ProcessOf(2).machine_thread.Resume();
    clock_.Advance(5 * kSecond);
    EXPECT_EQ(At(2).status().applied_index, At(1).status().last_index);
  }
}

TEST_F(MachineFaultsTest, ALeaderWithAFullBacklogRefusesProposals) {
  options_.driver.machine_thread = true;
  options_.driver.backlog_entries_max = 20;
  Bootstrap();
  ProcessOf(1).machine_thread.Hang();
  int accepted = 0;
  for (int i = 0; i < 100; ++i) {
    accepted += At(1).Propose(SharedBytes(std::string("k=v")), [](const Answer&) {}).ok() ? 1 : 0;
    clock_.Advance(kSecond / 100);
  }
  EXPECT_EQ(accepted, 20);
  EXPECT_EQ(Put(1).code(), absl::StatusCode::kResourceExhausted);
}

}  // namespace
}  // namespace lockstep::runtime
