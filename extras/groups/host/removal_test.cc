// Tests the removal of replicas and the destruction of groups.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"
#include "extras/groups/host/transport/replica_id.h"

namespace lockstep::runtime {
namespace {

class RemovalTest : public GroupSetFixture {
 protected:
  // Creates groups 1 and 2. Process 1 leads group 1. That group's replica on process 3 has files on both the log
  // disk and the data disk.
  void SetUp() override {
    StartAll();
    CreateGroups(1, 2);
    MakeLeader(1, 1);
    ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
    clock_.Advance(kSecond);
    At(3).Find(1)->TakeSnapshot();
    ASSERT_EQ(ReplaceFile(MachineAt(3, 1).context.data_files, "", "bulk", "bytes"), absl::OkStatus());
    clock_.Advance(kSecond);
    ASSERT_TRUE(HasAllFiles());
  }

  bool HasAllFiles() {
    const auto is_snapshot = [](const std::string& path) { return path.starts_with("groups/1-0/snapshots/snapshot-"); };
    return disks_[3].data.Exists("data/1-0/bulk") && std::ranges::any_of(disks_[3].log.Paths(), is_snapshot);
  }
  bool HasNoFiles() { return !disks_[3].log.IsDirectory("groups/1-0") && !disks_[3].data.IsDirectory("data/1-0"); }
};

TEST_F(RemovalTest, AReplicaThatLearnsOfItsRemovalIsDeleted) {
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_THAT(At(3).groups(), testing::ElementsAre(2));
  EXPECT_TRUE(HasNoFiles());
  EXPECT_EQ(RemoveReplica(3, 1), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(RemoveReplica(3, 99)));
}

TEST_F(RemovalTest, AReplicaThatWasDownDuringItsRemovalIsDeletedOnItsReturn) {
  LosePower(3);
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  clock_.Advance(5 * kSecond);
  Start(3);
  clock_.Advance(10 * kSecond);
  EXPECT_THAT(At(3).groups(), testing::ElementsAre(2));
  EXPECT_TRUE(HasNoFiles());
}

TEST_F(RemovalTest, AReplicaWhoseAdditionWasLostIsKeptAndCanBeAddedAgain) {
  Start(4);
  ASSERT_EQ(AddReplica(4, 1).status(), absl::OkStatus());
  LosePower(2);
  LosePower(3);
  At(1).Find(1)->AddMember(Id(4), AddressOf(4), [](const Answer&) {});
  ASSERT_TRUE(clock_.RunUntil([&] { return At(4).Find(1)->state().configuration().IsMember(Id(4)); }));
  LosePower(1);
  for (const uint32_t number : {2, 3, 5}) Start(number);
  AwaitLeader(1);
  // This change commits a later configuration that lacks the replica.
  Join(5, 1);
  clock_.Advance(10 * kSecond);
  ASSERT_NE(At(4).Find(1), nullptr);
  EXPECT_FALSE(At(4).status(1)->node.removed.ok());

  At(LeaderOf(1)).Find(1)->AddMember(Id(4), AddressOf(4), [](const Answer&) {});
  clock_.Advance(2 * kSecond);
  EXPECT_EQ(At(4).status(1)->node.ready, absl::OkStatus());
}

TEST_F(RemovalTest, TheProgramCanKeepARemovedReplica) {
  options_.deletes_removed_replicas = false;
  Start(3);
  clock_.Advance(kSecond);
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  clock_.Advance(5 * kSecond);
  EXPECT_FALSE(At(3).status(1)->node.removed.ok());
  EXPECT_TRUE(HasAllFiles());
  EXPECT_EQ(RemoveReplica(3, 1), absl::OkStatus());
  EXPECT_TRUE(HasNoFiles());
}

TEST_F(RemovalTest, ARemovedVoterNeverVotesAgain) {
  EXPECT_TRUE(absl::IsFailedPrecondition(RemoveReplica(3, 1)));
  ASSERT_EQ(RemoveReplica(3, 1, Removal::kForced), absl::OkStatus());
  LosePower(3);
  Start(3);
  EXPECT_TRUE(absl::IsFailedPrecondition(Create(3, 1, "map", founders_).status()));
  EXPECT_EQ(AddReplica(3, 1).value_or(kNoNode), ReplicaId(Id(3), 1));
  // With process 1 down, process 2 could win an election only with the removed replica's vote. The new replica on
  // process 3 must not vote in its place.
  LosePower(1);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(LeaderOf(1), 0U);
  EXPECT_EQ(At(3).status(1)->node.term, 0U);
  EXPECT_GT(At(3).transport().statistics().dropped_other_incarnation, 0U);
  EXPECT_NE(LeaderOf(2), 0U);
}

TEST_F(RemovalTest, AReplicaCanMoveAwayAndBack) {
  Start(4);
  Join(4, 1);
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(Join(3, 1), ReplicaId(Id(3), 1));
  ASSERT_EQ(RemoveMember(1, Id(4)), absl::OkStatus());
  LosePower(1);
  EXPECT_EQ(Read(1, "k").reply, "v");
  EXPECT_EQ(MachineAt(3, 1).map.map().at("k"), "v");
}

TEST_F(RemovalTest, APowerLossAtAnyStepLeavesTheWholeReplicaOrNothing) {
  processes_.clear();
  const ProcessDisks before{disks_[3].log.Durable(), disks_[3].data.Durable()};
  int kept = 0;
  int finished_after_restart = 0;
  bool is_done = false;
  for (int steps = 0; !is_done && steps < 1000; ++steps) {
    disks_[3] = {before.log.Clone(), before.data.Clone()};
    Start(3);
    At(3).RemoveReplica(1, Removal::kForced, [&](const absl::Status& status) { is_done = status.ok(); });
    for (int step = 0; step < steps; ++step) clock_.RunNext();
    LosePower(3);
    const bool had_files = !HasNoFiles();
    Start(3);
    clock_.Advance(kSecond / 10);
    const bool is_kept = At(3).Find(1) != nullptr;
    EXPECT_TRUE(is_kept ? HasAllFiles() && !is_done : HasNoFiles()) << steps;
    EXPECT_EQ(At(3).CheckRunning(2), absl::OkStatus());
    kept += is_kept ? 1 : 0;
    finished_after_restart += !is_kept && had_files ? 1 : 0;
    processes_.clear();
    clock_.Advance(5 * kSecond);
  }
  EXPECT_TRUE(is_done);
  EXPECT_GT(kept, 0);
  EXPECT_GT(finished_after_restart, 0);
}

TEST_F(RemovalTest, DiskErrorsAreRetriedAndNothingIsDeletedBeforeTheTombstone) {
  SwitchedFaults& faults = ProcessAt(3).faults;
  faults.writes = absl::InternalError("I/O error");
  bool is_done = false;
  At(3).RemoveReplica(1, Removal::kForced, [&](const absl::Status& status) { is_done = status.ok(); });
  clock_.Advance(5 * kSecond);
  EXPECT_TRUE(HasAllFiles());
  EXPECT_EQ(At(3).status(1)->phase, ReplicaPhase::kRemoving);
  EXPECT_FALSE(At(3).status(1)->failure.ok());
  EXPECT_TRUE(absl::IsUnavailable(AddReplica(3, 1).status()));
  faults.writes = absl::OkStatus();
  ASSERT_TRUE(clock_.RunUntil([&] { return At(3).log().Find(1).state == LoggedGroup::State::kRemoved; }));
  faults.names = absl::InternalError("I/O error");
  clock_.Advance(5 * kSecond);
  EXPECT_FALSE(is_done);
  faults.names = absl::OkStatus();
  clock_.Advance(5 * kSecond);
  EXPECT_TRUE(is_done);
  EXPECT_TRUE(HasNoFiles());
}

TEST_F(RemovalTest, FilesStayUntilBackgroundWorkHasEnded) {
  ProcessAt(3).disks.Hang("groups/1-0");
  bool is_done = false;
  At(3).RemoveReplica(1, Removal::kForced, [&](const absl::Status& status) { is_done = status.ok(); });
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(At(3).log().Find(1).state, LoggedGroup::State::kRemoved);
  EXPECT_TRUE(HasAllFiles());
  EXPECT_EQ(RemoveReplica(3, 2, Removal::kForced), absl::OkStatus());
  ProcessAt(3).disks.Resume("groups/1-0");
  clock_.Advance(kSecond);
  EXPECT_TRUE(is_done);
  EXPECT_TRUE(HasNoFiles());
}

TEST_F(RemovalTest, ACallbackOfAGroupMayRemoveIt) {
  int answers = 0;
  const auto remove = [&](const Answer&) {
    ++answers;
    At(1).RemoveReplica(1, Removal::kForced, [&](const absl::Status& status) { answers += status.ok() ? 1 : 0; });
    EXPECT_EQ(At(1).Find(1), nullptr);
  };
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(At(1).Find(1)->Propose(SharedBytes(std::string("a=b")), remove).ok());
  clock_.Advance(kSecond);
  EXPECT_EQ(answers, 4);
}

TEST_F(RemovalTest, TheIdOfADestroyedGroupIsRefusedForGood) {
  for (uint32_t number = 1; number <= 3; ++number) ASSERT_EQ(Destroy(number, 1), absl::OkStatus());
  ASSERT_EQ(Destroy(3, 50), absl::OkStatus());
  EXPECT_TRUE(HasNoFiles());
  LosePower(3);
  Start(3);
  for (const GroupId group : {GroupId{1}, GroupId{50}}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(At(3).CheckRunning(group)));
    EXPECT_TRUE(absl::IsFailedPrecondition(Create(3, group, "map", founders_).status()));
    EXPECT_TRUE(absl::IsFailedPrecondition(AddReplica(3, group).status()));
    EXPECT_EQ(Destroy(3, group), absl::OkStatus());
  }
  EXPECT_EQ(Propose(2, "k=v").status, absl::OkStatus());
}

TEST_F(RemovalTest, ADirectoryThatTheLogDoesNotKnowIsLeftAlone) {
  ASSERT_EQ(ProcessAt(3).files.MakeDirectory("groups/1-5"), absl::OkStatus());
  ASSERT_EQ(ProcessAt(3).files.MakeDirectory("groups/77-0"), absl::OkStatus());
  ASSERT_EQ(RemoveReplica(3, 1, Removal::kForced), absl::OkStatus());
  Start(3);
  clock_.Advance(kSecond);
  EXPECT_TRUE(disks_[3].log.IsDirectory("groups/1-5"));
  EXPECT_TRUE(disks_[3].log.IsDirectory("groups/77-0"));
}

}  // namespace
}  // namespace lockstep::runtime
