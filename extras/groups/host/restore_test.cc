// Tests the restore of a backup as a new group.
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {
namespace {

class RestoreTest : public GroupSetFixture {
 protected:
  // Backs up group 1, whose state is large enough to span several blocks of the backup.
  void SetUp() override {
    StartAll();
    CreateGroups(1, 1);
    ASSERT_EQ(Propose(1, "large=" + std::string(200'000, 'x')).status, absl::OkStatus());
    ASSERT_EQ(Propose(1, "k=old").status, absl::OkStatus());
    const auto back_up = [&](const auto& done) { At(2).Find(1)->Backup(backup_, ReadLevel::kLinearizable, done); };
    ASSERT_EQ(Await<Answer>(back_up).status, absl::OkStatus());
  }

  absl::Status Restore(GroupId group, const std::string& kind = "map") {
    const auto restore = [&](const auto& done) { At(1).RestoreGroup(group, kind, backup_, done); };
    return Await<absl::StatusOr<NodeId>>(restore).status();
  }

  MemoryDisk backup_disk_;
  DiskFaults no_faults_;
  MemoryFiles backup_{backup_disk_, clock_, no_faults_};
};

TEST_F(RestoreTest, ABackupBecomesANewGroupThatCanGrow) {
  ASSERT_EQ(Propose(1, "k=new").status, absl::OkStatus());
  ASSERT_EQ(Restore(2), absl::OkStatus());
  EXPECT_EQ(Propose(2, "k=restored").reply, "old");
  Join(2, 2);
  LosePower(1);
  Start(1);
  EXPECT_EQ(Read(2, "k").reply, "restored");
  EXPECT_EQ(Read(1, "k").reply, "new");
  EXPECT_TRUE(absl::IsAlreadyExists(Restore(2)));
}

TEST_F(RestoreTest, ABackupNeverRunsUnderAnIdThatWasUsed) {
  Start(4);
  const auto elsewhere = [&](const auto& done) { At(4).RestoreGroup(1, "map", backup_, done); };
  EXPECT_TRUE(absl::IsFailedPrecondition(Await<absl::StatusOr<NodeId>>(elsewhere).status()));
  EXPECT_TRUE(At(4).groups().empty());
  ASSERT_TRUE(AddReplica(1, 2).ok());
  ASSERT_EQ(RemoveReplica(1, 2), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(Restore(2)));
}

TEST_F(RestoreTest, AFailedRestoreCanBeRepeated) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Restore(2, "plain")));
  EXPECT_FALSE(At(1).status(2).has_value());
  backup_disk_.Damage("backup", 190'000, 1);
  EXPECT_TRUE(absl::IsDataLoss(Restore(2)));
  EXPECT_EQ(At(1).status(2)->phase, ReplicaPhase::kFailed);
  EXPECT_TRUE(absl::IsAlreadyExists(AddReplica(1, 2).status()));
  backup_disk_.Damage("backup", 190'000, 1);
  ASSERT_EQ(Restore(2), absl::OkStatus());
  EXPECT_EQ(Read(2, "k").reply, "old");
}

TEST_F(RestoreTest, APowerLossAtAnyStepNeverLeavesAPartialGroup) {
  processes_.clear();
  int interrupted = 0;
  bool is_done = false;
  for (int steps = 0; !is_done && steps < 1000; ++steps) {
    disks_.erase(1);
    Start(1);
    At(1).RestoreGroup(2, "map", backup_, [&](const absl::StatusOr<NodeId>& id) { is_done = id.ok(); });
    for (int step = 0; step < steps; ++step) clock_.RunNext();
    LosePower(1);
    Start(1);
    clock_.Advance(kSecond / 10);
    if (At(1).Find(2) == nullptr) {
      EXPECT_FALSE(is_done);
      interrupted += At(1).status(2).has_value() ? 1 : 0;
      ASSERT_EQ(Restore(2), absl::OkStatus()) << steps;
    }
    ASSERT_EQ(Read(2, "k").reply, "old") << steps;
    processes_.clear();
    clock_.Advance(5 * kSecond);
  }
  EXPECT_TRUE(is_done);
  EXPECT_GT(interrupted, 0);
}

TEST_F(RestoreTest, AStaleBackupOfARestartedSurvivorHasAllThatItStored) {
  CreateGroups(2, 2);
  At(1).Find(1)->TakeSnapshot();
  const std::string large(1'200'000, 'x');
  for (const GroupId group : {1, 2}) {
    ASSERT_EQ(Propose(group, "large=" + large).status, absl::OkStatus());
    ASSERT_EQ(Propose(group, "k=last").status, absl::OkStatus());
  }
  clock_.Advance(kSecond);
  processes_.clear();
  Start(1);
  for (const GroupId group : {1, 2}) {
    backup_disk_.Remove("backup");
    const auto back_up = [&](const auto& done) { At(1).Find(group)->Backup(backup_, ReadLevel::kStale, done); };
    ASSERT_EQ(Await<Answer>(back_up).status, absl::OkStatus());
    ASSERT_EQ(Restore(group + 10), absl::OkStatus());
    LosePower(1);
    Start(1);
    EXPECT_EQ(Read(group + 10, "k").reply, "last");
    EXPECT_TRUE(Read(group + 10, "large").reply == large);
  }
}

}  // namespace
}  // namespace lockstep::runtime
