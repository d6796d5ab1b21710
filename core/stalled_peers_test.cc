#include "core/stalled_peers.h"

#include <cstdint>
#include <functional>
#include <initializer_list>

#include "core/testing/test_node.h"
#include "gtest/gtest.h"

namespace lockstep {
namespace {

using testing::Disk;
using testing::Node;
using testing::Voters;

constexpr int kNever = 0;
constexpr Term kTerm = 5;

void Acknowledge(Node& node, uint32_t peer, Index index) {
  node.Receive(peer, kTerm, AppendEntriesReply{true, index, 0, {}});
}

void Propose(Node& node, uint32_t bytes = 1) {
  node.Take(input::Propose{{{node.state.log.last_index(), bytes}}});
  node.CompleteWrites();
}

// Returns node 1 as the leader of term 5, with its log committed on nodes 2 and 3.
Node Leader(const Configuration& configuration, const Options& options = {}) {
  Node node(1, Disk(configuration, 4, {4}), options);
  node.Lead({2, 3});
  node.CompleteWrites();
  for (const uint32_t peer : {2, 3}) Acknowledge(node, peer, 2);
  return node;
}

// Runs up to 100 quorum check intervals. In each interval, the nodes in `responding` answer a heartbeat and `meanwhile`
// is called. Returns the number of the check at which the leader steps down, or kNever.
int StepsDownAt(Node& node, std::initializer_list<uint32_t> responding,
                const std::function<void(int)>& meanwhile = {}) {
  for (int check = 1; check <= 100; ++check) {
    node.Take(input::HeartbeatTimeout{});
    const HeartbeatReply reply{node.state.leading.round, node.state.options.lease_micros};
    for (const uint32_t peer : responding) node.Receive(peer, kTerm, reply);
    if (meanwhile) meanwhile(check);
    node.Take(input::Applied{node.state.apply_index});
    node.CompleteWrites();
    node.Take(input::QuorumCheckTimeout{});
    if (node.state.role != Role::kLeader) return check;
  }
  return kNever;
}

// Returns the leader of three voters. It needs node 2 to commit an entry, and is sending it a snapshot of 1,000 chunks.
Node LeaderSendingSnapshot() {
  Options options;
  options.snapshot_chunk_bytes = 1;
  Node node(1, Disk(Voters({1, 2, 3}), 4, {4}), options);
  node.Lead({3});
  node.CompleteWrites();
  Acknowledge(node, 3, 2);
  node.Take(input::Applied{2});
  node.Take(input::SnapshotTaken{2, 1000, true});
  Propose(node);
  node.Take(input::QuorumCheckTimeout{});
  node.Receive(2, kTerm, HeartbeatReply{0});
  EXPECT_EQ(node.ProgressOf(2).mode, ProgressMode::kSnapshot);
  return node;
}

void StoreChunks(Node& node, uint64_t offset) {
  node.Receive(2, kTerm, InstallSnapshotReply{{2, kTerm}, offset, false});
}

TEST(StalledPeersTest, ALeaderThatNeedsAStalledPeerStepsDownAfterThreeIntervals) {
  Node node = Leader(Voters({1, 2, 3, 4, 5}));
  Propose(node);
  Acknowledge(node, 3, 3);
  EXPECT_EQ(StepsDownAt(node, {2, 3}), 4);
  ASSERT_EQ(node.All<effect::Outcome>().size(), 1u);
  EXPECT_EQ(node.All<effect::Outcome>()[0].kind, effect::OutcomeKind::kUnknown);
}

TEST(StalledPeersTest, RepeatedAcknowledgementsAreNoProgress) {
  Node node = Leader(Voters({1, 2, 3}));
  Propose(node);
  EXPECT_EQ(StepsDownAt(node, {2}, [&](int) { Acknowledge(node, 2, 2); }), 4);
}

TEST(StalledPeersTest, EachHalfOfAJointConfigurationNeedsProgress) {
  Configuration joint = Voters({1, 2, 4});
  joint.outgoing_voters = Voters({1, 3, 5}).voters;
  Node node = Leader(joint);
  Propose(node);
  Acknowledge(node, 3, 3);
  EXPECT_EQ(StepsDownAt(node, {2, 3}), 4);
}

TEST(StalledPeersTest, AnIdleLeaderStays) {
  Node node = Leader(Voters({1, 2, 3, 4, 5}));
  EXPECT_EQ(StepsDownAt(node, {2, 4}), kNever) << "Node 4 lacks entries, but none waits to be committed.";
}

TEST(StalledPeersTest, AStalledPeerOutsideTheQuorumDoesNotMatter) {
  Node node = Leader(Voters({1, 2, 3}));
  const auto write = [&](int) {
    Acknowledge(node, 3, node.state.log.last_index());
    Propose(node);
  };
  EXPECT_EQ(StepsDownAt(node, {2, 3}, write), kNever);
}

TEST(StalledPeersTest, AFloodOfProposalsDoesNotDeposeALeaderWhosePeerFallsBehind) {
  Node node = Leader(Voters({1, 2, 3}));
  const auto flood = [&](int) {
    for (int i = 0; i < 50; ++i) Propose(node);
    Acknowledge(node, 2, node.ProgressOf(2).match_index + 1);
  };
  EXPECT_EQ(StepsDownAt(node, {2}, flood), kNever);
}

TEST(StalledPeersTest, ASlowDiskMayTakeThreeIntervalsForEachLargeEntry) {
  Node node = Leader(Voters({1, 2, 3}));
  const auto write = [&](int check) {
    if (check % 3 != 1) return;
    Acknowledge(node, 2, node.state.log.last_index());
    Propose(node, 64 << 20);
  };
  EXPECT_EQ(StepsDownAt(node, {2}, write), kNever);
}

TEST(StalledPeersTest, PeersThatEveryLeaderWouldNeedGetFourTimesAsLong) {
  Node node = Leader(Voters({1, 2, 3}));
  Propose(node);
  EXPECT_EQ(StepsDownAt(node, {2, 3}), 13);
}

TEST(StalledPeersTest, ALeaderOfTwoVotersStaysBecauseNobodyCanReplaceIt) {
  Node node = Leader(Voters({1, 2}));
  Propose(node);
  EXPECT_EQ(StepsDownAt(node, {2}), kNever);
}

TEST(StalledPeersTest, TheSearchForTheMatchingIndexIsProgress) {
  DurableState disk = Disk(Voters({1, 2, 3}), 4, {});
  for (int i = 0; i < 200; ++i) disk.log.Append(testing::Command(4));
  Node node(1, disk);
  node.Lead({2});
  const auto reject = [&](int) {
    const Index previous = node.ProgressOf(2).next_index - 1;
    node.Receive(2, kTerm, AppendEntriesReply{false, 0, previous, {previous - 1, 4}});
  };
  EXPECT_EQ(StepsDownAt(node, {2}, reject), kNever);
}

TEST(StalledPeersTest, ALongSnapshotTransferIsProgress) {
  Node node = LeaderSendingSnapshot();
  EXPECT_EQ(StepsDownAt(node, {2}, [&](int check) { StoreChunks(node, check); }), kNever);
  EXPECT_EQ(StepsDownAt(node, {2}), 3) << "The transfer has stopped.";
}

TEST(StalledPeersTest, ASnapshotTransferThatKeepsStartingOverIsNoProgress) {
  Node node = LeaderSendingSnapshot();
  EXPECT_EQ(StepsDownAt(node, {2}, [&](int check) { StoreChunks(node, check % 3); }), 5);
}

TEST(StalledPeersTest, AnInstallationGetsTenTimesAsLong) {
  Node node = LeaderSendingSnapshot();
  StoreChunks(node, 999);
  EXPECT_EQ(StepsDownAt(node, {2}), 31);
}

TEST(StalledPeersTest, TheLeaseEndsWithTheLeadership) {
  Options options;
  options.lease_micros = 1000;
  Node node = Leader(Voters({1, 2, 3}), options);
  Propose(node);
  const auto read = [&](int) {
    node.Take(input::Applied{2});
    node.Take(input::Read{99, input::ReadMode::kLease});
    EXPECT_NE(node.All<effect::Outcome>().at(0).lease_until_micros, 0);
  };
  ASSERT_EQ(StepsDownAt(node, {2}, read), 4);
  node.Take(input::Read{100, input::ReadMode::kLease});
  EXPECT_EQ(node.All<effect::Outcome>().at(0).kind, effect::OutcomeKind::kRejected);
}

// A `stalled_checks_max` of 0 disables stall detection. Recordings made by earlier releases are replayed with that
// setting, because their recorded states have no stall counters.
TEST(StalledPeersTest, ZeroCountsEveryPeerThatResponds) {
  Options options;
  options.stalled_checks_max = 0;
  Node node = Leader(Voters({1, 2, 3}), options);
  Propose(node);
  EXPECT_EQ(StepsDownAt(node, {2}), kNever);
  EXPECT_EQ(node.ProgressOf(2).stalled_checks, 0u);
}

}  // namespace
}  // namespace lockstep
