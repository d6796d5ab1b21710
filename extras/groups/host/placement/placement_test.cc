#include "extras/groups/host/placement/placement.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "extras/groups/host/testing/group_set_fixture.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "gtest/gtest.h"

namespace lockstep::runtime {
namespace {

class PlacementTest : public GroupSetFixture {
 protected:
  void Place(uint32_t number) {
    placements_[number] = std::make_unique<Placement>(clock_, entropy_, At(number), placement_options_);
  }
  void PlaceAll() {
    for (const auto& [number, process] : processes_) Place(number);
  }
  void Kill(uint32_t number) {
    placements_.erase(number);
    LosePower(number);
  }

  // Creates groups that process 1 leads.
  void CreateSkewed(GroupId groups) {
    StartAll();
    CreateGroups(1, groups);
    for (GroupId group = 1; group <= groups; ++group) MakeLeader(group, 1);
  }

  std::vector<int> Leaders(GroupId groups) {
    std::vector<int> leaders(4, 0);
    for (GroupId group = 1; group <= groups; ++group) ++leaders.at(LeaderOf(group));
    return {leaders.begin() + 1, leaders.end()};
  }

  uint64_t Transfers() const {
    uint64_t transfers = 0;
    for (const auto& [number, placement] : placements_) {
      transfers += placement->stats().leaders_given + placement->stats().transfers_failed;
    }
    return transfers;
  }

  // Creates group 1, led by process 1, and returns a move from process `from` to a new replica on process 4.
  ReplicaMove PrepareMove(uint32_t from) {
    placement_options_.balances_leaders = false;
    StartAll(4);
    CreateGroups(1, 1);
    MakeLeader(1, 1);
    PlaceAll();
    for (int i = 0; i < 20; ++i) EXPECT_EQ(Propose(1, "k=" + std::to_string(i)).status, absl::OkStatus());
    return {1, Id(from), AddReplica(4, 1).value(), AddressOf(4)};
  }

  Answer Move(uint32_t at, const ReplicaMove& move) {
    return Await<Answer>([&](const AnswerDone& done) { placements_.at(at)->MoveReplica(move, done); });
  }
  void BeginMove(const ReplicaMove& move) {
    placements_.at(1)->MoveReplica(move, [this](const Answer& answer) { answer_ = answer; });
  }
  absl::Status AwaitMove() {
    clock_.RunUntil([this] { return answer_.has_value(); });
    return answer_.has_value() ? answer_->status : absl::InternalError("no answer");
  }

  Configuration MembersOf(GroupId group) { return At(AwaitLeader(group)).Find(group)->state().configuration(); }

  void ExpectMoved(const ReplicaMove& move) {
    clock_.Advance(10 * kSecond);
    const Configuration members = MembersOf(1);
    EXPECT_TRUE(members.IsVoter(move.to) && !members.IsMember(move.from)) << ToString(members);
    EXPECT_EQ(members.voters.size(), 3U);
    EXPECT_GE(At(4).Find(1)->state().applied_index, 20U);
    EXPECT_EQ(Propose(1, "k=after").status, absl::OkStatus());
  }

  // Starts the move, and disconnects the new replica as soon as it is a learner, before it receives any entry.
  void BeginMoveAndIsolateLearner(const ReplicaMove& move) {
    BeginMove(move);
    ASSERT_TRUE(clock_.RunUntil([&] { return At(1).Find(1)->state().configuration().IsMember(move.to); }));
    links_.isolated.insert("4");
  }

  PlacementOptions placement_options_;
  std::optional<Answer> answer_;
  std::map<uint32_t, std::unique_ptr<Placement>> placements_;
};

// ---- Balancing -----------------------------------------------------------------------------------------

TEST_F(PlacementTest, SpreadsLeadersAFewAtATimeAndComesToRest) {
  placement_options_.transfers_max = 2;
  CreateSkewed(30);
  PlaceAll();
  size_t most_pending = 0;
  clock_.RunUntil(
      [&] {
        size_t pending = 0;
        for (GroupId group = 1; group <= 30; ++group)
          pending += At(1).Find(group)->state().transfer.has_value() ? 1 : 0;
        most_pending = std::max(most_pending, pending);
        return false;
      },
      20 * kSecond);
  EXPECT_EQ(most_pending, 2U);
  EXPECT_EQ(Leaders(30), std::vector({10, 10, 10}));
  const uint64_t transfers = Transfers();
  EXPECT_LE(transfers, 24U);
  clock_.Advance(30 * kSecond);
  EXPECT_EQ(Transfers(), transfers);
}

TEST_F(PlacementTest, AnUnevenNumberOfLeadersIsNotPassedAround) {
  CreateSkewed(4);
  PlaceAll();
  clock_.Advance(30 * kSecond);
  EXPECT_TRUE(std::ranges::is_permutation(Leaders(4), std::vector({2, 1, 1})));
  const uint64_t transfers = Transfers();
  clock_.Advance(60 * kSecond);
  EXPECT_EQ(Transfers(), transfers);
}

TEST_F(PlacementTest, ARestartedProcessGetsItsShareBack) {
  CreateSkewed(12);
  PlaceAll();
  Kill(1);
  clock_.Advance(20 * kSecond);
  EXPECT_EQ(Leaders(12), std::vector({0, 6, 6}));
  Start(1);
  Place(1);
  clock_.Advance(20 * kSecond);
  EXPECT_EQ(Leaders(12), std::vector({4, 4, 4}));
}

TEST_F(PlacementTest, AProcessThatDoesNotBalanceGetsNoLeaders) {
  CreateSkewed(8);
  Place(1);
  Place(2);
  placement_options_.balances_leaders = false;
  Place(3);
  clock_.Advance(20 * kSecond);
  EXPECT_EQ(Leaders(8), std::vector({4, 4, 0}));
}

TEST_F(PlacementTest, AProcessWithAFailingDiskAsksForNoLeaders) {
  CreateSkewed(6);
  ProcessAt(3).faults.writes = absl::InternalError("I/O error");
  for (GroupId group = 1; group <= 6; ++group) ASSERT_EQ(Propose(group, "k=v").status, absl::OkStatus());
  PlaceAll();
  clock_.Advance(20 * kSecond);
  EXPECT_EQ(Leaders(6), std::vector({3, 3, 0}));
  EXPECT_EQ(Transfers(), 3U);
}

TEST_F(PlacementTest, AProcessWithASlowDiskAsksForNoLeadersUntilItRecovers) {
  CreateSkewed(6);
  const auto write = [this](int seconds) {
    for (int tenth = 0; tenth < 10 * seconds; ++tenth) {
      ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
      clock_.Advance(kSecond / 10);
    }
  };
  const int64_t fast_micros = std::exchange(ProcessAt(3).faults.delay_micros, 3 * kSecond);
  write(10);
  PlaceAll();
  write(30);
  EXPECT_EQ(Leaders(6), std::vector({3, 3, 0}));
  EXPECT_EQ(Transfers(), 3U);
  ProcessAt(3).faults.delay_micros = fast_micros;
  clock_.Advance(30 * kSecond);
  EXPECT_EQ(Leaders(6), std::vector({2, 2, 2}));
}

TEST_F(PlacementTest, CountsNotesThatItDoesNotUnderstand) {
  CreateSkewed(3);
  Place(1);
  for (const std::string& note : {std::string("\1"), std::string(9, '\2'), std::string(10, '\1')}) {
    At(2).transport().SendNote(Topic::kPlacement, Id(1), note);
  }
  clock_.Advance(kSecond);
  EXPECT_EQ(placements_[1]->stats().unknown_notes, 3U);
}

TEST_F(PlacementTest, RefusesInvalidOptions) {
  EXPECT_TRUE(ValidatePlacementOptions({}).ok());
  for (const PlacementOptions& options :
       {PlacementOptions{.balance_micros = 0}, PlacementOptions{.transfers_max = 0},
        PlacementOptions{.move_poll_micros = -1}, PlacementOptions{.move_stall_micros = 1}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ValidatePlacementOptions(options)));
  }
}

// ---- Moving replicas between processes -----------------------------------------------------------------

TEST_F(PlacementTest, MovesAFollowerAndSucceedsWhenRepeated) {
  const ReplicaMove move = PrepareMove(3);
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  ExpectMoved(move);
  EXPECT_TRUE(At(3).groups().empty());
  const Index index = At(1).Find(1)->state().log.configuration().index;
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  EXPECT_EQ(At(1).Find(1)->state().log.configuration().index, index);
}

TEST_F(PlacementTest, MovesTheLeaderItself) {
  const ReplicaMove move = PrepareMove(1);
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  ExpectMoved(move);
  EXPECT_TRUE(At(1).groups().empty());
}

TEST_F(PlacementTest, ReplacesADeadReplica) {
  const ReplicaMove move = PrepareMove(3);
  Kill(3);
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  ExpectMoved(move);
}

TEST_F(PlacementTest, ALearnerStaysALearner) {
  ReplicaMove move = PrepareMove(3);
  ASSERT_EQ(
      Await<Answer>([&](const AnswerDone& done) { At(1).Find(1)->AddMember(move.to, move.address, done); }).status,
      absl::OkStatus());
  Start(5);
  move = {1, move.to, AddReplica(5, 1).value(), AddressOf(5)};
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  EXPECT_EQ(MembersOf(1).voters, founders_.voters);
  EXPECT_EQ(MembersOf(1).learners, NodeSet({move.to}));
}

TEST_F(PlacementTest, TheNextLeaderResumesAMoveAfterACrashAtAnyStep) {
  for (int64_t micros = 0; micros < 400'000; micros += 1 + micros / 3 + 300) {
    SCOPED_TRACE(micros);
    placements_.clear();
    processes_.clear();
    disks_.clear();
    answer_.reset();
    const ReplicaMove move = PrepareMove(3);
    BeginMove(move);
    clock_.Advance(micros);
    Kill(1);
    ASSERT_TRUE(answer_.has_value());
    clock_.Advance(5 * kSecond);
    Start(1);
    Place(1);
    EXPECT_EQ(MembersOf(1).voters.size(), 3U);
    EXPECT_EQ(Move(AwaitLeader(1), move).status, absl::OkStatus());
    ExpectMoved(move);
  }
}

TEST_F(PlacementTest, KeepsTheOldReplicaUntilTheNewOneHasCaughtUp) {
  placement_options_.move_stall_micros = 20 * kSecond;
  const ReplicaMove move = PrepareMove(3);
  BeginMoveAndIsolateLearner(move);
  EXPECT_TRUE(absl::IsUnavailable(Move(1, move).status));
  const absl::Status status = AwaitMove();
  EXPECT_TRUE(absl::IsDeadlineExceeded(status) && absl::StrContains(status.message(), "new replica has")) << status;
  EXPECT_EQ(MembersOf(1).voters, founders_.voters);
  links_.isolated.clear();
  EXPECT_EQ(Move(1, move).status, absl::OkStatus());
  ExpectMoved(move);
}

// The new replicas store a few entries per second, one group at a time.
class SlowMoveTest : public PlacementTest {
 protected:
  SlowMoveTest() {
    placement_options_.move_stall_micros = 3 * kSecond;
    options_.catch_up = {.groups_max = 1, .lag_bytes = 1};
    options_.replica.driver.core.append_entries_max = 1;
    options_.replica.driver.core.inflight_messages_max = 1;
    move_ = PrepareMove(3);
    ProcessAt(4).faults.delay_micros = kSecond / 10;
  }
  void Fill(GroupId group, int entries) {
    for (int i = 0; i < entries; ++i) ASSERT_EQ(Propose(group, "k=v").status, absl::OkStatus());
  }

  ReplicaMove move_;
};

TEST_F(SlowMoveTest, WaitingBehindAnotherGroupIsNoStall) {
  CreateGroups(2, 2);
  MakeLeader(2, 1);
  Fill(2, 300);
  BeginMove({2, Id(3), AddReplica(4, 2).value(), AddressOf(4)});
  clock_.Advance(2 * kSecond);
  EXPECT_EQ(Move(1, move_).status, absl::OkStatus());
  EXPECT_EQ(AwaitMove(), absl::OkStatus());
}

TEST_F(SlowMoveTest, CopyingWhatWasWrittenDuringTheMoveIsProgress) {
  BeginMove(move_);
  ASSERT_TRUE(clock_.RunUntil([&] { return At(4).Find(1)->state().log.last_index() > 3; }));
  Fill(1, 1500);
  clock_.RunUntil([this] { return answer_.has_value(); }, 300 * kSecond);
  EXPECT_EQ(AwaitMove(), absl::OkStatus());
}

TEST_F(PlacementTest, RemovingTheNewReplicaAbandonsTheMove) {
  const ReplicaMove move = PrepareMove(3);
  BeginMoveAndIsolateLearner(move);
  clock_.Advance(kSecond);
  ASSERT_EQ(RemoveMember(1, move.to), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(AwaitMove()));
  EXPECT_EQ(MembersOf(1).Members(), founders_.voters);
}

TEST_F(PlacementTest, RefusesMistakenMoves) {
  const ReplicaMove move = PrepareMove(3);
  const Answer elsewhere = Move(2, move);
  EXPECT_EQ(elsewhere.reason, effect::Reason::kNotLeader);
  EXPECT_EQ(elsewhere.leader, Id(1));
  EXPECT_TRUE(absl::IsNotFound(Move(1, {9, move.from, move.to, move.address}).status));
  EXPECT_TRUE(absl::IsInvalidArgument(Move(1, {1, move.from, move.from, move.address}).status));
  EXPECT_TRUE(absl::IsFailedPrecondition(Move(1, {1, Id(7), move.to, move.address}).status));
  EXPECT_TRUE(absl::IsUnavailable(Move(1, {1, move.from, Id(8), AddressOf(8)}).status));
  EXPECT_EQ(MembersOf(1).Members(), founders_.voters);
}

TEST_F(PlacementTest, AMoveToAReplicaOfAnotherKindKeepsTheOldReplica) {
  ReplicaMove move = PrepareMove(3);
  ASSERT_EQ(RemoveReplica(4, 1), absl::OkStatus());
  move.to = AddReplica(4, 1, "slow").value();
  const absl::Status moved = Move(1, move).status;
  EXPECT_TRUE(absl::StrContains(moved.message(), "is of the kind 'slow'")) << moved;
  EXPECT_EQ(MembersOf(1).Members(), founders_.Members());
  EXPECT_EQ(At(3).CheckRunning(1), absl::OkStatus());
}

}  // namespace
}  // namespace lockstep::runtime
