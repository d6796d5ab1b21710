// Tests what the groups of a process share: disk syncs, network frames, space in the shared log, and the cache
// of recent commands.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {
namespace {

class SharingTest : public GroupSetFixture {
 protected:
  void Fill(GroupId group, int commands) {
    for (int i = 0; i < commands; ++i) {
      ASSERT_EQ(Propose(group, "k=" + std::string(1000, 'x')).status, absl::OkStatus());
    }
  }
};

TEST_F(SharingTest, TheWritesOfOneIterationTakeOneSync) {
  Start(1);
  for (GroupId group = 1; group <= 20; ++group) ASSERT_TRUE(Create(1, group, "map", FoundersOn({Id(1)})).ok());
  clock_.Advance(20 * kSecond);
  const uint64_t syncs = At(1).log().stats().syncs;
  int done = 0;
  for (GroupId group = 1; group <= 20; ++group) {
    const auto count = [&done](const Answer& answer) { done += answer.status.ok() ? 1 : 0; };
    ASSERT_TRUE(At(1).Find(group)->Propose(SharedBytes(std::string("k=v")), count).ok());
  }
  ASSERT_TRUE(clock_.RunUntil([&] { return done == 20; }));
  EXPECT_EQ(At(1).log().stats().syncs, syncs + 1);
}

TEST_F(SharingTest, IdleGroupsShareFramesAndCostNoDirectoryAndNoWrite) {
  StartAll();
  CreateGroups(1, 100);
  clock_.Advance(10 * kSecond);
  EXPECT_LT(At(1).log().stats().syncs, 100U);
  EXPECT_FALSE(disks_[1].log.IsDirectory("groups"));
  const uint64_t syncs = At(1).log().stats().syncs;
  const MultiTransportStatistics before = At(1).transport().statistics();
  clock_.Advance(kSecond);
  const MultiTransportStatistics after = At(1).transport().statistics();
  EXPECT_EQ(At(1).log().stats().syncs, syncs);
  // The bound is 10 heartbeat intervals times 2 peers times 2 frames (one of heartbeats and one of replies).
  EXPECT_LE(after.sent_frames - before.sent_frames, 40U);
  EXPECT_GE(after.sent_records - before.sent_records, 1000U);
}

TEST_F(SharingTest, AllGroupsHaveALeaderWithinThreeElectionTimeoutsOfACrash) {
  StartAll();
  CreateGroups(1, 100);
  clock_.Advance(kSecond);
  processes_.erase(LeaderOf(1));
  clock_.Advance(3 * options_.replica.driver.election_timeout_micros);
  for (GroupId group = 1; group <= 100; ++group) EXPECT_NE(LeaderOf(group), 0U) << group;
}

TEST_F(SharingTest, AnIdleGroupDoesNotPinTheLog) {
  options_.replica.driver.snapshot_log_bytes = 10'000;
  options_.replica.driver.core.snapshot_trailing_entries = 2;
  StartAll();
  CreateGroups(1, 2);
  ASSERT_EQ(Propose(1, "idle=yes").status, absl::OkStatus());
  Fill(2, 1000);
  clock_.Advance(kSecond);
  EXPECT_LT(At(1).log().stats().file_bytes, 300'000U);
  EXPECT_EQ(At(1).status(1)->node.snapshot.bytes, 0U);
  for (uint32_t number = 1; number <= 3; ++number) LosePower(number);
  StartAll();
  EXPECT_EQ(Read(1, "idle").reply, "yes");
}

TEST_F(SharingTest, TheLargestGroupsTakeSnapshotsWhenTheLogExceedsItsBudget) {
  options_.log_live_bytes_max = 100'000;
  options_.replica.driver.core.snapshot_trailing_entries = 2;
  StartAll();
  CreateGroups(1, 4);
  Fill(1, 3);
  Fill(2, 40);
  Fill(3, 40);
  clock_.Advance(3 * kSecond);
  EXPECT_FALSE(disks_[1].log.IsDirectory("groups"));
  Fill(4, 40);
  clock_.Advance(3 * kSecond);
  EXPECT_LT(At(1).log().stats().live_bytes, 60'000U);
  EXPECT_EQ(At(1).status(1)->node.snapshot.bytes, 0U);
}

TEST_F(SharingTest, TheCacheStaysWithinItsBudgetAndIdleGroupsReleaseIt) {
  options_.payload_cache_bytes = 20'000;
  StartAll();
  CreateGroups(1, 5);
  LosePower(3);
  for (GroupId group = 1; group <= 5; ++group) AwaitLeader(group);
  for (GroupId group = 1; group <= 5; ++group) {
    Fill(group, 30);
    EXPECT_GT(At(1).usage().payload_cache_bytes, 0U);
    EXPECT_LE(At(1).usage().payload_cache_bytes, options_.payload_cache_bytes);
  }
  clock_.Advance(2 * kSecond);
  EXPECT_EQ(At(1).usage().payload_cache_bytes, 0U);
  Start(3);
  clock_.Advance(5 * kSecond);
  for (GroupId group = 1; group <= 5; ++group) EXPECT_EQ(MachineAt(3, group).own.applied.size(), 30U);
}

TEST_F(SharingTest, AReturningProcessCatchesUpInFewGroupsAtATime) {
  options_.catch_up.groups_max = 2;
  options_.replica.driver.snapshot_log_bytes = 5'000;
  options_.replica.driver.core.snapshot_trailing_entries = 1;
  options_.replica.driver.core.snapshot_chunk_bytes = 100;
  StartAll();
  CreateGroups(1, 8);
  LosePower(3);
  for (GroupId group = 1; group <= 8; ++group) Fill(group, 20);
  Start(3);
  size_t most = 0;
  EXPECT_TRUE(clock_.RunUntil([&] {
    size_t receiving = 0;
    size_t current = 0;
    for (GroupId group = 1; group <= 8; ++group) {
      receiving += At(3).Find(group)->state().incoming.has_value() ? 1 : 0;
      current += At(3).Find(group)->state().applied_index > 20 ? 1 : 0;
    }
    most = std::max(most, receiving);
    return current == 8;
  }));
  EXPECT_EQ(most, 2U);
}

TEST_F(SharingTest, OnePortServesTheClientsOfAllGroups) {
  Start(1);
  ASSERT_TRUE(Create(1, 1, "map", founders_).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(At(1).Find(1)->ServeClients(ProcessAt(1).host, "1:3")));
  ASSERT_EQ(At(1).ServeClients(ProcessAt(1).host, "1:2"), absl::OkStatus());
  EXPECT_EQ(At(1).client_address(), "1:2");
  EXPECT_TRUE(absl::IsFailedPrecondition(At(1).ServeClients(ProcessAt(1).host, "1:3")));
}

}  // namespace
}  // namespace lockstep::runtime
