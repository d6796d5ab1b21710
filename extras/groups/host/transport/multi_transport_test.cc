// Tests the transport's routing, batching, fairness and limits on queued bytes, on an in-memory network.
#include "extras/groups/host/transport/multi_transport.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "extras/groups/host/transport/testing/transport_fixture.h"

namespace lockstep::runtime {
namespace {

constexpr NodeId kOne{1, 0};
constexpr NodeId kTwo{2, 0};
constexpr uint32_t kMebibyte = 1 << 20;
constexpr int64_t kSettleMicros = 200'000;

// ReplicaPair holds a group's replicas on processes 1 and 2, whose connections are up.
struct ReplicaPair {
  ReplicaPair(TransportCluster& cluster, uint64_t group) : one(cluster, group, kOne), two(cluster, group, kTwo) {
    one.Send(kTwo, Heartbeat{});
    one.Send(kTwo, TestEntries(0, 0, 0));
    cluster.clock.Advance(10'000);
    EXPECT_EQ(std::exchange(two.received, {}).size(), 2U);
  }
  void SendMebibytes(Index count) const {
    for (Index index = 0; index < count; ++index) one.Send(kTwo, TestEntries(index, 1, kMebibyte));
  }
  TestReplica one;
  TestReplica two;
};

TEST(MultiTransportTest, HeartbeatsOfOneIterationShareAFrame) {
  TransportCluster cluster;
  std::deque<ReplicaPair> groups;
  for (uint64_t group = 1; group <= 1000; ++group) groups.emplace_back(cluster, group);
  const uint64_t frames = cluster.at(1).statistics().sent_frames;
  for (const ReplicaPair& pair : groups) pair.one.Send(kTwo, Heartbeat{0, pair.one.group});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(cluster.at(1).statistics().sent_frames, frames + 1);
  EXPECT_EQ(cluster.at(1).statistics().queued_bytes, 0U);
  for (const ReplicaPair& pair : groups) {
    ASSERT_EQ(pair.two.received.size(), 1U);
    EXPECT_TRUE(pair.two.received[0].message == (Message{kOne, kTwo, 1, Heartbeat{0, pair.two.group}}));
  }
}

TEST(MultiTransportTest, RecordsForAnotherIncarnationOrAnUnknownGroupAreDropped) {
  TransportCluster cluster;
  const TestReplica sender(cluster, 7, ReplicaId(kOne, 4));
  const TestReplica stranger(cluster, 8, kOne);
  const TestReplica successor(cluster, 7, ReplicaId(kTwo, 1));
  int notes = 0;
  successor.transport->SetNoteReceiver(7, Topic::kMembers, [&notes](NodeId, std::string_view) { ++notes; });
  sender.Send(kTwo, Heartbeat{0, 1});
  sender.transport->SendNote(7, Topic::kMembers, kTwo, "removed");
  stranger.Send(kTwo, Heartbeat{0, 2});
  sender.Send(successor.id, Heartbeat{0, 3});
  cluster.clock.Advance(kSettleMicros);
  ASSERT_EQ(successor.received.size(), 1U);
  EXPECT_TRUE(successor.received[0].message == (Message{sender.id, successor.id, 1, Heartbeat{0, 3}}));
  EXPECT_EQ(notes, 0);
  EXPECT_EQ(cluster.at(2).statistics().dropped_other_incarnation, 2U);
  EXPECT_EQ(cluster.at(2).statistics().dropped_unknown_group, 1U);
}

TEST(MultiTransportTest, HeartbeatsAndVotesOvertakeEntriesAndLargeNotes) {
  TransportCluster cluster;
  ReplicaPair pair(cluster, 1);
  const std::string chunk(2 * kMebibyte, 'c');
  int notes = 0;
  pair.two.transport->SetNoteReceiver(1, Topic::kMachine, [&](NodeId source, std::string_view bytes) {
    notes += source == kOne && bytes == chunk ? 1 : 0;
  });
  for (int i = 0; i < 5; ++i) pair.one.transport->SendNote(1, Topic::kMachine, kTwo, chunk);
  pair.SendMebibytes(10);
  pair.one.Send(kTwo, Heartbeat{});
  pair.one.Send(kTwo, RequestVote{1, {}, false, false});
  cluster.clock.Advance(TransportCluster::kDelayMicros);
  ASSERT_EQ(pair.two.received.size(), 2U);
  EXPECT_TRUE(std::holds_alternative<Heartbeat>(pair.two.received[0].message.body));
  EXPECT_TRUE(std::holds_alternative<RequestVote>(pair.two.received[1].message.body));
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(pair.two.received.size(), 12U);
  EXPECT_EQ(notes, 5);
}

TEST(MultiTransportTest, GroupsGetEqualSharesAndKeepTheirOrder) {
  TransportCluster cluster;
  ReplicaPair large(cluster, 1);
  ReplicaPair small(cluster, 2);
  large.SendMebibytes(20);
  for (Index index = 0; index < 2560; ++index) small.one.Send(kTwo, TestEntries(index, 1, kMebibyte / 128));
  ASSERT_TRUE(cluster.clock.RunUntil([&large] { return large.two.received.size() == 10; }));
  EXPECT_NEAR(static_cast<double>(small.two.received.size()) / 128, 10, 1.5);
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(large.two.received.size(), 20U);
  EXPECT_EQ(small.two.received.size(), 2560U);
  for (const ReplicaPair* pair : {&large, &small}) {
    Index next = 0;
    for (const Envelope& envelope : pair->two.received) {
      ASSERT_EQ(std::get<AppendEntries>(envelope.message.body).previous.index, next++);
    }
  }
}

TEST(MultiTransportTest, FullBudgetDropsOnlyTheLongestQueue) {
  TransportCluster cluster({.bulk_bytes_max = 8 * kMebibyte});
  const ReplicaPair greedy(cluster, 1);
  const ReplicaPair modest(cluster, 2);
  greedy.SendMebibytes(7);
  greedy.one.Send(kTwo, Heartbeat{});
  EXPECT_TRUE(greedy.one.lost.empty());
  modest.SendMebibytes(3);  // These 3 MiB take the total queued bytes over the limit of 8 MiB.
  EXPECT_LE(cluster.at(1).statistics().queued_bytes, 8 * kMebibyte);
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(greedy.one.lost, std::vector{kTwo});
  EXPECT_EQ(greedy.two.received.size(), 2U) << "only its heartbeat and what the connection had room for arrive";
  EXPECT_TRUE(modest.one.lost.empty());
  EXPECT_EQ(modest.two.received.size(), 3U);
  EXPECT_EQ(cluster.at(1).statistics().dropped_over_budget, 6U);
}

TEST(MultiTransportTest, TheBeginningOfABurstBeyondTheBudgetArrives) {
  TransportCluster cluster({.bulk_bytes_max = 2 * kMebibyte});
  const ReplicaPair pair(cluster, 1);
  pair.SendMebibytes(20);
  cluster.clock.Advance(kSettleMicros);
  ASSERT_FALSE(pair.two.received.empty());
  EXPECT_EQ(std::get<AppendEntries>(pair.two.received.front().message.body).previous.index, 0U);
}

TEST(MultiTransportTest, LoneRecordMayExceedTheBudget) {
  TransportCluster cluster({.bulk_bytes_max = 1000});
  const ReplicaPair pair(cluster, 1);
  pair.SendMebibytes(1);
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(pair.two.received.size(), 1U);
}

TEST(MultiTransportTest, OversizedInputDoesNotBreakTheSharedConnection) {
  TransportCluster cluster({.peers = {.frames = {.payload_bytes_max = 100'000}}});
  const ReplicaPair pair(cluster, 1);
  pair.SendMebibytes(1);
  EXPECT_EQ(pair.one.lost.size(), 1U);
  pair.one.transport->SendNote(1, Topic::kMachine, kTwo, std::string(5 * kMebibyte, 'n'));
  EXPECT_TRUE(absl::StrContains(cluster.troubles, "group 1: a note of 5242880 bytes exceeds")) << cluster.troubles;
  pair.one.Send(kTwo, TestEntries(0, 1, 10));
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(pair.two.received.size(), 1U);
}

TEST(MultiTransportTest, LostConnectionIsReportedToTheGroupsThatUsedIt) {
  TransportCluster cluster;
  const TestReplica user(cluster, 1, kOne);
  const TestReplica bystander(cluster, 2, kOne);
  user.Send(kTwo, Heartbeat{});
  bystander.Send({3, 0}, Heartbeat{});
  cluster.clock.Advance(kSettleMicros);
  cluster.Start(2);
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(user.lost, std::vector{kTwo});
  EXPECT_TRUE(bystander.lost.empty());
  const TestReplica returned(cluster, 1, kTwo);
  user.Send(kTwo, Heartbeat{});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(returned.received.size(), 1U);
}

TEST(MultiTransportTest, DetachedReplicaLeavesNothingQueued) {
  TransportCluster cluster;
  const ReplicaPair staying(cluster, 1);
  std::optional<ReplicaPair> leaving(std::in_place, cluster, 2);
  leaving->SendMebibytes(5);
  staying.SendMebibytes(2);
  cluster.clock.Advance(TransportCluster::kDelayMicros);
  leaving.reset();
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(staying.two.received.size(), 2U);
  EXPECT_EQ(cluster.at(1).statistics().queued_bytes, 0U);
}

TEST(MultiTransportTest, OneGroupsWrongAddressDoesNotCutOffTheOthers) {
  TransportCluster cluster;
  const ReplicaPair pair(cluster, 1);
  const TestReplica mistaken(cluster, 2, kOne);
  mistaken.transport->SetAddress(kTwo, "typo:1");
  pair.one.Send(kTwo, Heartbeat{});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(pair.two.received.size(), 1U);
}

TEST(MultiTransportTest, FailingAddressIsReplacedByThatOfAnotherGroup) {
  TransportCluster cluster;
  const auto outdated = cluster.at(1).Attach(1, kOne);
  outdated->SuggestAddress(kTwo, "old:1");
  const TestReplica sender(cluster, 2, kOne);
  const TestReplica receiver(cluster, 2, kTwo);
  ASSERT_EQ(outdated->AddressOf(kTwo), "old:1");
  for (int i = 0; i < 2; ++i) {
    sender.Send(kTwo, Heartbeat{});
    cluster.clock.Advance(kSettleMicros);
  }
  EXPECT_EQ(receiver.received.size(), 1U);
}

TEST(MultiTransportTest, SingleGroupNodeAndMultiGroupProcessRefuseEachOther) {
  TransportCluster cluster;
  cluster.Stop(2);
  MemoryHost host(cluster.network, cluster.clock, "p2");
  Peers node(cluster.clock, cluster.entropy, host, {.cluster = 42, .self = kTwo, .listen_address = "p2:1"}, nullptr);
  ASSERT_TRUE(node.Listen().ok());
  node.SetAddress(kOne, "p1:1");
  const TestReplica replica(cluster, 1, kOne);
  replica.Send(kTwo, Heartbeat{});
  node.Send({1, {kTwo, kOne, 1, Heartbeat{}}, {}, {}});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_TRUE(replica.received.empty());
  EXPECT_TRUE(absl::StrContains(replica.transport->trouble(kTwo).message(), "this is a node of a single group"));
  EXPECT_TRUE(absl::StrContains(node.trouble(kOne).message(), "this process hosts many groups"));
}

TEST(MultiTransportTest, ApplicationVersionsBelongToReplicas) {
  TransportCluster cluster;
  const TestReplica upgraded(cluster, 1, kOne, kMachineVersionBase + 2);
  const TestReplica other(cluster, 2, kOne);
  {
    const TestReplica old(cluster, 1, kTwo, kMachineVersionBase + 1);
    const TestReplica unversioned(cluster, 2, kTwo);
    EXPECT_EQ(upgraded.transport->ApplicationVersionOf(kTwo), std::nullopt);
    upgraded.transport->RequireApplicationVersion(kMachineVersionBase + 2);
    old.Send(kOne, HeartbeatReply{});
    unversioned.Send(kOne, HeartbeatReply{});
    cluster.clock.Advance(kSettleMicros);
  }
  EXPECT_EQ(upgraded.transport->ApplicationVersionOf(kTwo), kMachineVersionBase + 1);
  EXPECT_TRUE(upgraded.received.empty());
  EXPECT_EQ(other.received.size(), 1U);
  EXPECT_TRUE(absl::StrContains(cluster.troubles, "supports cluster version 1, but group 1 is at version 2"));
  EXPECT_TRUE(absl::IsFailedPrecondition(upgraded.transport->trouble(kTwo)));

  cluster.Start(2);
  const TestReplica unversioned(cluster, 2, kTwo);
  unversioned.Send(kOne, HeartbeatReply{});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(upgraded.transport->ApplicationVersionOf(kTwo), std::nullopt) << "it was stated before the restart";
}

TEST(MultiTransportTest, ClientAddressesFollowTheirProcesses) {
  using Addresses = std::vector<std::string>;
  TransportCluster cluster;
  Addresses known;
  cluster.at(1).ExchangeClientAddresses("c1:1", [&known](Addresses all) { known = std::move(all); });
  EXPECT_EQ(known, Addresses{"c1:1"});
  {
    const ReplicaPair pair(cluster, 1);
    cluster.at(2).ExchangeClientAddresses("c2:1", nullptr);
    cluster.clock.Advance(kSettleMicros);
  }
  EXPECT_EQ(known, (Addresses{"c1:1", "c2:1"}));
  cluster.Start(2);
  cluster.at(2).ExchangeClientAddresses("c2:2", nullptr);
  const TestReplica returned(cluster, 1, kTwo);
  returned.Send(kOne, Heartbeat{});
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(known, (Addresses{"c1:1", "c2:2"}));
  cluster.at(1).Forget(kTwo);
  EXPECT_EQ(known, Addresses{"c1:1"});
}

TEST(MultiTransportTest, ProcessesExchangeNotesOfTheirOwn) {
  TransportCluster cluster;
  const ReplicaPair pair(cluster, 1);
  std::string heard;
  const auto hear = [&heard](NodeId source, std::string_view bytes) { heard += ToString(source).append(bytes); };
  cluster.at(2).SetNoteReceiver(Topic::kPlacement, hear);
  cluster.at(1).SendNote(Topic::kPlacement, kTwo, " leads 5");
  cluster.at(1).SendNote(Topic::kPlacement, kTwo, std::string(kMebibyte, 'n'));
  cluster.at(1).SendNote(Topic::kMembers, kTwo, " has another topic");
  pair.one.transport->SendNote(1, Topic::kPlacement, kTwo, " is for a replica");
  cluster.clock.Advance(kSettleMicros);
  EXPECT_EQ(heard, "1 leads 5");
}

TEST(MultiTransportTest, InvalidOptionsAreRefused) {
  EXPECT_TRUE(ValidateMultiTransportOptions({.peers = {.self = kOne}}).ok());
  EXPECT_FALSE(ValidateMultiTransportOptions({.peers = {.self = {1, kProcessIncarnationMax + 1}}}).ok());
  EXPECT_FALSE(ValidateMultiTransportOptions({.peers = {.self = kOne}, .bulk_bytes_max = 0}).ok());
  EXPECT_FALSE(ValidateMultiTransportOptions({.peers = {.self = kOne}, .catch_up = {.groups_max = 0}}).ok());
}

}  // namespace
}  // namespace lockstep::runtime
