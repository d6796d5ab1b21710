// Tests that a failure in one group does not affect the other groups of its process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {
namespace {

class IsolationTest : public GroupSetFixture {
 protected:
  // Creates group 1 with a state machine of type `kind`, and an ordinary group 2. Process 1 leads both.
  void CreateTwo(const std::string& kind) {
    StartAll();
    CreateGroups(1, 1, kind);
    CreateGroups(2, 2);
    for (GroupId group = 1; group <= 2; ++group) {
      MakeLeader(group, 1);
      ASSERT_EQ(Propose(group, "k=v").status, absl::OkStatus());
    }
    clock_.Advance(kSecond);
  }

  void ExpectSecondGroupUndisturbed() {
    const Term term = At(1).status(2)->node.term;
    clock_.Advance(10 * kSecond);
    EXPECT_EQ(Propose(2, "k=w").reply, "v");
    EXPECT_EQ(LeaderOf(2), 1U);
    EXPECT_EQ(At(1).status(2)->node.term, term);
  }

  bool is_told_ = false;
};

TEST_F(IsolationTest, AMachineThatThrowsStopsOnlyItsGroup) {
  CreateTwo("map");
  EXPECT_FALSE(Propose(1, "throw").status.ok());
  ExpectSecondGroupUndisturbed();
  for (uint32_t number = 1; number <= 3; ++number) EXPECT_FALSE(At(number).status(1)->node.stopped.ok());
  EXPECT_EQ(At(1).usage().requests, 0U);
  EXPECT_EQ(RemoveReplica(1, 1), absl::OkStatus());
}

TEST_F(IsolationTest, AReplicaThatHasDivergedStaysStopped) {
  struct Observer final : NodeObserver {
    explicit Observer(bool& flag) : is_told(flag) {}
    void OnStopped(const absl::Status& /*why*/) override { is_told = true; }
    bool& is_told;
  };
  hooks_.make_observer = [this](GroupId, const GroupOptions&) { return std::make_unique<Observer>(is_told_); };
  CreateTwo("map");
  std::vector<std::string> replies;
  const Command direct{1, 1, "k=corrupt"};
  MachineAt(1, 1).map.Apply({&direct, 1}, replies);
  At(1).Find(1)->CompareStates([](const Answer&) {});
  // The process ends as soon as its program is told.
  ASSERT_TRUE(clock_.RunUntil([this] { return is_told_; }));
  EXPECT_TRUE(absl::IsDataLoss(At(1).status(1)->node.stopped));
  EXPECT_EQ(At(1).status(2)->node.stopped, absl::OkStatus());
  LosePower(1);
  Start(1);
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(At(1).status(1)->phase, ReplicaPhase::kFailed);
  EXPECT_EQ(At(1).status(2)->node.ready, absl::OkStatus());
  EXPECT_EQ(Read(1, "k").reply, "v");
}

TEST_F(IsolationTest, AMachineThatHangsGivesUpOnlyItsGroupsLeadership) {
  CreateTwo("slow");
  ProcessAt(1).disks.Hang("groups/1-0");
  ASSERT_TRUE(At(1).Find(1)->Propose(SharedBytes(std::string("a=b")), [](const Answer&) {}).ok());
  ExpectSecondGroupUndisturbed();
  EXPECT_FALSE(At(1).status(1)->node.machine.ok());
  EXPECT_NE(LeaderOf(1), 1U);
  EXPECT_EQ(Read(1, "a").reply, "b");
}

TEST_F(IsolationTest, AStuckGroupTakesAtMostHalfOfTheRequestBudgets) {
  options_.requests_max = 100;
  options_.request_bytes_max = 10'000;
  CreateTwo("slow");
  ProcessAt(1).disks.Hang("groups/1-0");
  const auto fill = [&](const std::string& command) {
    absl::Status status;
    for (int i = 0; i < 1000 && status.ok(); ++i) {
      status = At(1).Find(1)->Propose(SharedBytes(command), [](const Answer&) {}).status();
    }
    EXPECT_TRUE(absl::IsResourceExhausted(status));
  };
  fill("k=" + std::string(1000, 'x'));
  EXPECT_EQ(At(1).usage().requests, 4U);
  fill("");
  EXPECT_EQ(At(1).usage().requests, 50U);
  EXPECT_LE(At(1).usage().request_bytes, 5000U);
  EXPECT_EQ(Propose(2, "k=" + std::string(1000, 'y')).status, absl::OkStatus());
  ProcessAt(1).disks.Resume("groups/1-0");
  clock_.Advance(kSecond);
  EXPECT_EQ(At(1).usage().requests, 0U);
  EXPECT_EQ(At(1).usage().request_bytes, 0U);
}

TEST_F(IsolationTest, ADamagedSnapshotFailsOnlyItsReplicaWhichCanBeReplaced) {
  CreateTwo("map");
  At(3).Find(1)->TakeSnapshot();
  clock_.Advance(kSecond);
  processes_.erase(3);
  for (const std::string& path : disks_[3].log.Paths()) {
    if (path.starts_with("groups/1-0/")) disks_[3].log.Damage(path, disks_[3].log.Content(path).size() - 30, 1);
  }
  std::vector<GroupId> failed;
  hooks_.replica_failed = [&failed](GroupId group, NodeId, const absl::Status&) { failed.push_back(group); };
  Start(3);
  EXPECT_THAT(failed, testing::ElementsAre(1));
  EXPECT_TRUE(absl::IsDataLoss(At(3).status(1)->failure));
  EXPECT_TRUE(absl::IsUnavailable(At(3).CheckRunning(1)));
  ExpectSecondGroupUndisturbed();
  EXPECT_EQ(At(3).status(2)->node.ready, absl::OkStatus());
  ASSERT_EQ(RemoveMember(1, Id(3)), absl::OkStatus());
  ASSERT_EQ(RemoveReplica(3, 1), absl::OkStatus());
  Join(3, 1);
  EXPECT_EQ(MachineAt(3, 1).map.map().at("k"), "v");
  processes_.clear();
}

TEST_F(IsolationTest, AMistakeInTheFactoryChangesNothing) {
  CreateTwo("plain");
  const MachineFactory correct = factory_;
  const std::vector<MachineFactory> mistaken = {
      [](const ReplicaContext&) { return std::make_unique<ReplicaWithSessions<MapMachine>>(); },
      [&correct](const ReplicaContext& context) {
        if (context.kind == "plain") throw std::runtime_error("no such kind");
        return correct(context);
      }};
  for (const MachineFactory& factory : mistaken) {
    factory_ = factory;
    Start(3);
    clock_.Advance(kSecond);
    EXPECT_EQ(At(3).status(1)->phase, ReplicaPhase::kFailed);
    EXPECT_EQ(At(3).status(2)->node.ready, absl::OkStatus());
  }
  factory_ = correct;
  Start(3);
  clock_.Advance(kSecond);
  EXPECT_EQ(MachineAt(3, 1).map.map().at("k"), "v");
}

}  // namespace
}  // namespace lockstep::runtime
