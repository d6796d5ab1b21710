// Tests the features that keep the replicas' states identical: deterministic timestamps, a cluster-wide application
// version, and the comparison of state hashes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {
namespace {

using testing::HasSubstr;

class ReplicaDivergenceTest : public GroupFixture {
 protected:
  absl::Status Compare(uint32_t at) {
    return Await([&](const AnswerDone& done) { At(at).CompareStates(done); });
  }
  // Changes one replica's state directly, bypassing replication, as a nondeterministic Apply would.
  void Corrupt(uint32_t at, const std::string& command = "k=corrupt") {
    std::vector<std::string> replies;
    const Command direct{1, 1, command};
    ProcessOf(at).map.Apply({&direct, 1}, replies);
  }
  void Restart(uint32_t number, uint16_t version) {
    setup_.version = version;
    Start(number);
    clock_.Advance(3 * kSecond);
  }
  uint32_t VersionOfNextCommand() {
    const uint32_t leader = At(1).state().leader.number;
    return ProcessOf(leader).own.applied.at(Propose(leader, "k=v").index).cluster_version;
  }
};

TEST_F(ReplicaDivergenceTest, ACommandsTimeIsTheSameInAReplay) {
  setup_.has_sessions = true;
  Bootstrap();
  const Index first = Propose(1, "k=1").index;
  clock_.Advance(2 * kSecond);
  const Index second = Propose(1, "k=2").index;
  Restart(2, 0);
  const auto& applied = ProcessOf(1).own.applied;
  EXPECT_NEAR(applied.at(second).log_millis - applied.at(first).log_millis, 2000, 50);
  for (const Index index : {first, second}) {
    EXPECT_EQ(ProcessOf(2).own.applied.at(index).log_millis, applied.at(index).log_millis);
  }
}

TEST_F(ReplicaDivergenceTest, AComparisonThatIsRefusedLeavesNoRequestOfThePreviousOneOpen) {
  options_.driver.machine_thread = true;
  options_.driver.requests.requests_max = 1;
  options_.state_check_micros = 0;
  Bootstrap();
  ProcessOf(3).machine_thread.Hang();
  ASSERT_EQ(Put(1), absl::OkStatus());
  At(1).CompareStates([](const Answer&) {});
  clock_.Advance(kSecond);
  ASSERT_EQ(At(3).status().requests, 1U);
  // The next leader's comparison finds no free request at node 3.
  ASSERT_TRUE(At(1).TransferLeadership(Id(2), [](const Answer&) {}).ok());
  clock_.Advance(kSecond);
  At(2).CompareStates([](const Answer&) {});
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(ProcessOf(3).stopped, absl::OkStatus());
  EXPECT_EQ(At(3).status().requests, 0U);
}

TEST_F(ReplicaDivergenceTest, AComparisonAtAnIndexThatIsNeverCommittedEnds) {
  options_.state_check_micros = 0;
  Bootstrap();
  links_.isolated = {"1"};
  ASSERT_TRUE(At(1).Propose(SharedBytes("k=lost"), [](const Answer&) {}).ok());
  clock_.Advance(kSecond / 100);
  EXPECT_THAT(std::string(Compare(1).message()), HasSubstr("has not reached the index of the comparison"));
}

TEST_F(ReplicaDivergenceTest, TheVersionRisesOnlyWhenAllMembersSupportIt) {
  setup_ = {.has_sessions = true, .version = 1};
  Bootstrap();
  EXPECT_EQ(VersionOfNextCommand(), 1);
  Restart(1, 2);
  Restart(2, 2);
  EXPECT_EQ(VersionOfNextCommand(), 1);
  processes_.erase(3);
  clock_.Advance(3 * kSecond);
  EXPECT_EQ(VersionOfNextCommand(), 1);
  Restart(3, 3);
  EXPECT_EQ(VersionOfNextCommand(), 2);
  EXPECT_EQ(At(3).status().cluster_version, 2);
}

TEST_F(ReplicaDivergenceTest, AnOlderProgramAppliesNothingOfANewerVersion) {
  setup_ = {.has_sessions = true, .version = 2};
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  Restart(3, 1);
  EXPECT_TRUE(ProcessOf(3).own.applied.empty());
  EXPECT_FALSE(At(3).ready().ok());
  // If all members are downgraded together, their handshakes succeed. They must then stop when they find the newer
  // cluster version in the log.
  processes_.clear();
  for (uint32_t number = 1; number <= 3; ++number) Restart(number, 1);
  int stopped = 0;
  for (uint32_t number = 1; number <= 3; ++number) {
    EXPECT_TRUE(ProcessOf(number).own.applied.empty());
    stopped += ProcessOf(number).stopped.message().find("cluster is at version 2") != absl::string_view::npos ? 1 : 0;
  }
  EXPECT_GT(stopped, 0);
}

TEST_F(ReplicaDivergenceTest, AnOlderProgramRefusesANewerSnapshotOrState) {
  for (const bool is_on_disk : {false, true}) {
    processes_.clear();
    disks_.clear();
    setup_ = {.has_sessions = true, .is_on_disk = is_on_disk, .version = 2};
    Bootstrap();
    At(3).TakeSnapshot();
    clock_.Advance(kSecond);
    setup_.version = 1;
    EXPECT_THAT(std::string(TryStart(3).message()), HasSubstr("cluster is at version 2"));
    Restart(3, 2);
    EXPECT_EQ(At(3).status().cluster_version, 2);
  }
}

TEST_F(ReplicaDivergenceTest, EqualStatesPassWhileCommandsAreApplied) {
  for (const bool has_thread : {false, true}) {
    options_.driver.machine_thread = has_thread;
    Bootstrap();
    for (int round = 0; round < 5; ++round) {
      const auto propose = [this, round](int i) {
        const std::string command = "k" + std::to_string(i) + "=" + std::to_string(round);
        At(1).Propose(SharedBytes(command), [](const Answer&) {}).IgnoreError();
      };
      for (int i = 0; i < 40; ++i) clock_.RunAfter(i * 37, [propose, i] { propose(i); });
      clock_.Advance(500);
      EXPECT_EQ(Compare(1), absl::OkStatus());
      clock_.Advance(kSecond);
    }
    EXPECT_EQ(At(2).status().state_checks_passed, 5);
  }
}

TEST_F(ReplicaDivergenceTest, TheComparisonNamesTheMinority) {
  options_.stops_if_diverged = false;
  Bootstrap();
  EXPECT_EQ(Compare(2).code(), absl::StatusCode::kUnavailable);
  ASSERT_EQ(Compare(1), absl::OkStatus());
  Corrupt(3);
  EXPECT_EQ(Compare(1).code(), absl::StatusCode::kDataLoss);
  clock_.Advance(kSecond);
  for (uint32_t number = 1; number <= 3; ++number) {
    EXPECT_EQ(ProcessOf(number).diverged, std::vector{Id(3)});
    EXPECT_EQ(At(number).status().health().ok(), number != 3);
  }
  EXPECT_EQ(ProcessOf(3).stopped, absl::OkStatus());
}

TEST_F(ReplicaDivergenceTest, ALeaderThatDiffersStopsAndDoesNotStartAgain) {
  options_.derives_lease = true;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  Corrupt(1);
  At(1).TakeSnapshot();
  EXPECT_EQ(Compare(1).code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(ProcessOf(1).stopped.message()), HasSubstr("differs from the majority"));
  EXPECT_EQ(ProcessOf(1).diverged, std::vector{Id(1)});
  EXPECT_FALSE(ProcessOf(1).leads);
  EXPECT_EQ(At(1).status().role, Role::kFollower);
  for (const ReadLevel level : {ReadLevel::kLinearizable, ReadLevel::kLease, ReadLevel::kStale}) {
    EXPECT_FALSE(Read(1, "k", level).ok());
  }
  processes_.erase(1);
  disks_[1].Crash([] { return false; });
  EXPECT_THAT(std::string(TryStart(1).message()), HasSubstr("the file 'diverged'"));
  clock_.Advance(3 * kSecond);
  EXPECT_EQ(Read(2, "k").reply, "v");
}

// The parameter says whether the third voter is down, or else has a third state.
class UndecidedDivergenceTest : public ReplicaDivergenceTest, public testing::WithParamInterface<bool> {};

TEST_P(UndecidedDivergenceTest, AllStopUntilTheOperatorChoosesAState) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(kSecond);
  Corrupt(1, "k=one");
  Corrupt(3, "k=three");
  if (GetParam()) processes_.erase(3);
  EXPECT_EQ(Compare(1).code(), absl::StatusCode::kDataLoss);
  clock_.Advance(kSecond);
  for (const uint32_t number : {1, 2}) {
    EXPECT_EQ(ProcessOf(number).diverged, std::vector{kNoNode});
    EXPECT_THAT(std::string(ProcessOf(number).stopped.message()), HasSubstr("No majority agrees"));
    EXPECT_FALSE(Read(number, "k").ok());
    EXPECT_TRUE(absl::IsDataLoss(TryStart(number)));
  }
  options_.former.emplace().cluster = options_.cluster++;
  Start(2);
  clock_.Advance(3 * kSecond);
  EXPECT_EQ(Read(2, "k").reply, "v");
}

INSTANTIATE_TEST_SUITE_P(ThirdVoters, UndecidedDivergenceTest, testing::Bool());

TEST_F(ReplicaDivergenceTest, ProgramsOfDifferentVersionsAreNotCompared) {
  options_.application_version = 3;
  Bootstrap();
  options_.application_version = 4;
  Restart(3, 0);
  Corrupt(3, "format=new");
  EXPECT_THAT(std::string(Compare(1).message()), HasSubstr("node 3 did not report"));
  EXPECT_EQ(ProcessOf(3).stopped, absl::OkStatus());
}

TEST_F(ReplicaDivergenceTest, AMemberThatIsDownIsNamed) {
  Bootstrap();
  processes_.erase(3);
  EXPECT_THAT(std::string(Compare(1).message()), HasSubstr("node 3 did not report"));
}

TEST_F(ReplicaDivergenceTest, StatesAreComparedAfterAStartAndPeriodically) {
  options_.state_check_micros = 60 * kSecond;
  Bootstrap();
  Start(2);
  Corrupt(2);
  clock_.Advance(8 * kSecond);
  EXPECT_EQ(ProcessOf(2).stopped.code(), absl::StatusCode::kDataLoss);
  disks_[2].Remove("diverged");
  Start(2);
  clock_.Advance(10 * kSecond);
  Corrupt(3);
  clock_.Advance(30 * kSecond);
  EXPECT_EQ(ProcessOf(3).stopped, absl::OkStatus());
  clock_.Advance(40 * kSecond);
  EXPECT_EQ(ProcessOf(3).stopped.code(), absl::StatusCode::kDataLoss);
}

}  // namespace
}  // namespace lockstep::runtime
