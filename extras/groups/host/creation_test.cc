// Tests the creation and bootstrap of groups and replicas, and the detection of a disk that was rolled back to
// an older copy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"
#include "extras/groups/host/transport/replica_id.h"

namespace lockstep::runtime {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class CreationTest : public GroupSetFixture {
 protected:
  std::string BootstrapNews(uint32_t at, GroupId group) {
    return std::string(At(at).status(group)->node.founding.message());
  }
};

TEST_F(CreationTest, GroupsKeepTheirOwnStatesAcrossAPowerLoss) {
  StartAll();
  CreateGroups(1, 5);
  for (GroupId group = 1; group <= 5; ++group) {
    ASSERT_EQ(Propose(group, "k=" + std::to_string(group)).status, absl::OkStatus());
  }
  At(1).Find(2)->TakeSnapshot();
  clock_.Advance(kSecond);
  for (uint32_t number = 1; number <= 3; ++number) LosePower(number);
  StartAll();
  EXPECT_FALSE(At(1).is_new());
  EXPECT_THAT(At(1).groups(), ElementsAre(1, 2, 3, 4, 5));
  EXPECT_EQ(At(1).status(2)->kind, "map");
  EXPECT_NE(At(1).status(2)->node.snapshot.bytes, 0U);
  for (GroupId group = 1; group <= 5; ++group) EXPECT_EQ(Read(group, "k").reply, std::to_string(group));
}

TEST_F(CreationTest, ARepeatedRequestSucceedsAndADifferentOneIsRefused) {
  StartAll();
  int answers = 0;
  for (int i = 0; i < 2; ++i) {
    At(1).CreateGroup(7, "map", founders_, [&](const absl::StatusOr<NodeId>& id) { answers += id.ok() ? 1 : 0; });
  }
  EXPECT_TRUE(absl::IsUnavailable(At(1).CheckRunning(7)));
  clock_.Advance(kSecond);
  EXPECT_EQ(answers, 2);
  Start(1);
  EXPECT_EQ(Create(1, 7, "map", founders_).value_or(kNoNode), Id(1));
  EXPECT_TRUE(absl::IsAlreadyExists(Create(1, 7, "plain", founders_).status()));
  EXPECT_TRUE(absl::IsAlreadyExists(Create(1, 7, "map", FoundersOn({Id(1), Id(2)})).status()));
  EXPECT_TRUE(absl::IsAlreadyExists(AddReplica(1, 7, "plain").status()));
}

TEST_F(CreationTest, ARefusedRequestLeavesNothingBehind) {
  options_.replicas_max = 1;
  Start(1);
  EXPECT_TRUE(absl::IsInvalidArgument(Create(1, 0, "map", founders_).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Create(1, 7, std::string(kKindBytesMax + 1, 'k'), founders_).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Create(1, 7, "map", {}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Create(1, 7, "map", FoundersOn({Id(2), Id(3)})).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Create(1, 7, "map", FoundersOn({Id(1), Id(2), {2, 1}})).status()));
  EXPECT_EQ(Create(1, 7, "unknown", founders_).status(), absl::InvalidArgumentError("there is no such kind"));
  ProcessAt(1).faults.writes = absl::ResourceExhaustedError("the disk is full");
  EXPECT_TRUE(absl::IsResourceExhausted(Create(1, 7, "map", founders_).status()));
  ProcessAt(1).faults.writes = absl::OkStatus();
  EXPECT_TRUE(At(1).groups().empty());
  clock_.Advance(2 * kSecond);
  EXPECT_EQ(Create(1, 7, "map", founders_).status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsResourceExhausted(Create(1, 8, "map", founders_).status()));
}

TEST_F(CreationTest, NoMessageCreatesAReplicaAndBootstrapNeedsAllFounders) {
  StartAll();
  ASSERT_TRUE(Create(1, 7, "map", founders_).ok());
  ASSERT_TRUE(Create(2, 7, "map", founders_).ok());
  clock_.Advance(10 * kSecond);
  EXPECT_TRUE(absl::IsNotFound(At(3).CheckRunning(7)));
  EXPECT_GT(At(3).transport().statistics().dropped_unknown_group, 0U);
  EXPECT_EQ(LeaderOf(7), 0U);
  EXPECT_THAT(At(1).status(7)->node.awaited, ElementsAre(Id(3)));
  ASSERT_TRUE(Create(3, 7, "map", founders_).ok());
  EXPECT_EQ(Propose(7, "k=v").status, absl::OkStatus());
}

TEST_F(CreationTest, NoFounderActsOnABootstrapRecordThatAnotherHasNotSynced) {
  StartAll();
  ASSERT_TRUE(Create(1, 7, "map", founders_).ok());
  ProcessAt(1).faults.delay_micros = 20 * kSecond;
  ASSERT_TRUE(Create(2, 7, "map", founders_).ok());
  ASSERT_TRUE(Create(3, 7, "map", founders_).ok());
  clock_.Advance(15 * kSecond);
  for (uint32_t number = 1; number <= 3; ++number) EXPECT_FALSE(At(number).Find(7)->has_driver());
  LosePower(1);
  Start(1);
  EXPECT_EQ(Propose(7, "k=v").status, absl::OkStatus());
}

TEST_F(CreationTest, BootstrapContinuesAfterItsRecordCouldNotBeWritten) {
  StartAll();
  ASSERT_TRUE(Create(1, 7, "map", founders_).ok());
  ProcessAt(1).faults.writes = absl::InternalError("I/O error");
  ASSERT_TRUE(Create(2, 7, "map", founders_).ok());
  ASSERT_TRUE(Create(3, 7, "map", founders_).ok());
  clock_.Advance(5 * kSecond);
  EXPECT_FALSE(At(2).Find(7)->has_driver());
  ProcessAt(1).faults.writes = absl::OkStatus();
  EXPECT_EQ(Propose(7, "k=v").status, absl::OkStatus());
}

TEST_F(CreationTest, AFounderOnAnEmptyDiskNeverTakesPartAgain) {
  StartAll();
  CreateGroups(1, 2);
  processes_.erase(3);
  disks_.erase(3);
  Start(3);
  for (GroupId group = 1; group <= 2; ++group) {
    ASSERT_TRUE(Create(3, group, "map", founders_).ok());
    clock_.Advance(5 * kSecond);
    EXPECT_FALSE(At(3).Find(group)->has_driver());
    EXPECT_THAT(BootstrapNews(3, group), HasSubstr("knows this node with a different disk"));
  }
}

TEST_F(CreationTest, AProcessOnANewDiskJoinsWithNewReplicaIds) {
  StartAll();
  CreateGroups(1, 1);
  ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
  MakeLeader(1, 1);
  processes_.erase(3);
  disks_.erase(3);
  ASSERT_EQ(TryStart(3, /*incarnation=*/1), absl::OkStatus());
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  EXPECT_EQ(Join(3, 1), ReplicaId({3, 1}, 0));
  EXPECT_EQ(MachineAt(3, 1).map.map().at("k"), "v");
}

TEST_F(CreationTest, AnOlderCopyIsRefusedInTheGroupsThatHaveMovedOn) {
  StartAll();
  CreateGroups(1, 2);
  MakeLeader(1, 1);
  clock_.Advance(kSecond);
  const MemoryDisk older = disks_[3].log.Durable();
  ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
  clock_.Advance(kSecond / 10);
  ASSERT_EQ(Await<absl::Status>([&](const auto& done) { At(1).PrepareShutdown(done); }), absl::OkStatus());
  for (uint32_t number = 1; number <= 3; ++number) LosePower(number);
  disks_[3].log = older;
  StartAll();
  clock_.Advance(kSecond / 2);
  EXPECT_THAT(std::string(At(3).status(1)->node.stopped.message()), HasSubstr("older copy"));
  EXPECT_EQ(At(3).status(2)->node.stopped, absl::OkStatus());
  // After another restart, the rolled-back replica still refuses to start, even though no peer is up to detect
  // the rollback.
  for (uint32_t number = 1; number <= 3; ++number) LosePower(number);
  Start(3);
  EXPECT_EQ(At(3).status(1)->phase, ReplicaPhase::kFailed);
  EXPECT_THAT(std::string(At(3).status(1)->failure.message()), HasSubstr("older copy"));
  EXPECT_EQ(At(3).CheckRunning(2), absl::OkStatus());
}

TEST_F(CreationTest, AReplicaThatIsAddedToAnEmptiedProcessNeverVotesAsItsPredecessor) {
  StartAll();
  CreateGroups(1, 1);
  MakeLeader(1, 1);
  LosePower(2);
  ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
  LosePower(1);
  processes_.erase(3);
  disks_.erase(3);
  Start(2);
  Start(3);
  ASSERT_EQ(AddReplica(3, 1).status(), absl::OkStatus());
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(LeaderOf(1), 0U);
  EXPECT_THAT(std::string(At(3).status(1)->node.stopped.message()), HasSubstr("knows this node with a different disk"));
  Start(1);
  EXPECT_EQ(Read(1, "k").reply, "v");
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  ASSERT_EQ(RemoveReplica(3, 1), absl::OkStatus());
  EXPECT_EQ(Join(3, 1), ReplicaId(Id(3), 1));
}

TEST_F(CreationTest, AReplicaThatMissedItsGroupsDestructionCannotJoinANewGroupWithTheSameId) {
  StartAll(4);
  CreateGroups(1, 1);
  ASSERT_EQ(Propose(1, "k=old").status, absl::OkStatus());
  clock_.Advance(kSecond);
  LosePower(3);
  for (uint32_t number = 1; number <= 2; ++number) ASSERT_EQ(Destroy(number, 1), absl::OkStatus());
  ASSERT_TRUE(Create(4, 1, "map", FoundersOn({Id(4)})).ok());
  ASSERT_EQ(Propose(1, "k=new").status, absl::OkStatus());
  Start(3);
  const Answer added = Await<Answer>([&](const auto& done) { At(4).Find(1)->AddMember(Id(3), AddressOf(3), done); });
  EXPECT_THAT(std::string(added.status.message()), HasSubstr("created with the same id"));
  EXPECT_FALSE(At(3).Find(1)->ready().ok());
  ASSERT_EQ(RemoveReplica(3, 1, Removal::kForced), absl::OkStatus());
  const NodeId fresh = AddReplica(3, 1).value_or(kNoNode);
  ASSERT_EQ(Await<Answer>([&](const auto& done) { At(4).Find(1)->AddMember(fresh, AddressOf(3), done); }).status,
            absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(MachineAt(3, 1).map.map().at("k"), "new");
}

TEST_F(CreationTest, DestructionAnswersPendingCallsOnce) {
  Start(1);
  GroupSet& set = At(1);
  std::vector<absl::StatusCode> codes;
  const auto record = [&codes](const absl::StatusOr<NodeId>& id) { codes.push_back(id.status().code()); };
  set.CreateGroup(7, "map", founders_, [&](const absl::StatusOr<NodeId>& id) {
    record(id);
    set.AddReplica(8, "map", record);
  });
  set.DestroyGroup(9, [&codes](const absl::Status& status) { codes.push_back(status.code()); });
  processes_.erase(1);
  clock_.Advance(kSecond);
  EXPECT_THAT(codes,
              ElementsAre(absl::StatusCode::kUnknown, absl::StatusCode::kUnknown, absl::StatusCode::kUnavailable));
}

using KindTest = GroupSetFixture;

TEST_F(KindTest, AReplicaOfAnotherKindIsNotAdded) {
  StartAll(4);
  CreateGroups(7, 7);
  const NodeId id = AddReplica(4, 7, "slow").value();
  Group& leader = *At(AwaitLeader(7)).Find(7);
  const auto added = Await<Answer>([&](const AnswerDone& done) { leader.AddMember(id, AddressOf(4), done); });
  EXPECT_NE(added.status.message().find("is of the kind 'slow'"), std::string::npos) << added.status;
  ASSERT_FALSE(leader.state().configuration().IsMember(id));
  ASSERT_EQ(RemoveReplica(4, 7), absl::OkStatus());
  Join(4, 7);
}

TEST_F(KindTest, FoundersOfDifferentKindsFormNoGroup) {
  StartAll();
  for (uint32_t at = 1; at <= 3; ++at) ASSERT_TRUE(Create(at, 7, at == 3 ? "slow" : "map", founders_).ok());
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(LeaderOf(7), 0u);
  EXPECT_NE(At(1).status(7)->node.founding.message().find("is of the kind 'slow'"), std::string::npos);
}

}  // namespace
}  // namespace lockstep::runtime
