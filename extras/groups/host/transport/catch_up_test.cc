// Tests the limit on how many groups may receive a snapshot or a backlog of entries at once. The leaders and
// followers are fakes that behave like the Raft core.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

#include "extras/groups/host/transport/catch_up_limiter.h"
#include "extras/groups/host/transport/testing/transport_fixture.h"

namespace lockstep::runtime {
namespace {

constexpr NodeId kFollower{2, 0};
constexpr uint32_t kPartBytes = 100;
constexpr int64_t kHeartbeatMicros = 100'000;
constexpr int64_t kRoundTripMicros = 2 * TransportCluster::kDelayMicros;

// A Transfer simulates a leader that sends a snapshot or log entries to process 2. It sends one part at a time,
// and retries at every heartbeat.
class Transfer {
 public:
  enum Kind : uint8_t { kSnapshot, kLog };

  Transfer(TransportCluster& cluster, uint64_t group, Kind kind, uint64_t parts, uint32_t leader_process = 1)
      : follower(cluster, group, kFollower), kind_(kind), parts_(parts), timer_(cluster.clock) {
    leader.emplace(cluster, group, NodeId{leader_process, 0});
    leader->on_receive = [this](const Envelope& envelope) { OnReply(envelope.message.body); };
    follower.on_receive = [this](const Envelope& envelope) { OnPart(envelope.message); };
    Tick();
  }

  bool is_done() const { return is_done_; }
  void KillLeader() {
    timer_.Stop();
    leader.reset();
  }

  std::optional<TestReplica> leader;
  TestReplica follower;
  bool is_stuck = false;  // The follower does not respond.
  uint64_t stored = 0;    // The follower has stored this many snapshot chunks or batches of entries.
  uint64_t reads = 0;     // The leader has read this many snapshot chunks or batches of entries from its disk.

 private:
  void Tick() {
    timer_.Set(kHeartbeatMicros, [this] { Tick(); });
    leader->Send(kFollower, Heartbeat{});
    SendNext();
  }
  void SendNext() {
    if (is_done_) return;
    if (acknowledged_ == parts_) return leader->Send(kFollower, TestEntries(last_index(), 0, 0, last_index()));
    if (leader->transport->DefersCatchUp(kFollower)) return;
    ++reads;
    leader->Send(kFollower, kind_ == kLog ? TestEntries(acknowledged_, 1, kPartBytes, parts_)
                                          : TestChunk(acknowledged_ * kPartBytes, kPartBytes, parts_ * kPartBytes));
  }
  void OnPart(const Message& message) {
    if (is_stuck) return;
    if (const auto* chunk = std::get_if<InstallSnapshot>(&message.body)) {
      if (chunk->offset == stored * kPartBytes) ++stored;
      follower.Send(message.source, InstallSnapshotReply{chunk->last_included, stored * kPartBytes, stored == parts_});
    } else if (const auto* append = std::get_if<AppendEntries>(&message.body)) {
      if (kind_ == kLog && append->previous.index == stored) stored = append->last_index();
      follower.Send(message.source, AppendEntriesReply{true, kind_ == kLog ? stored : last_index(), 0, {}});
    }
  }
  void OnReply(const MessageBody& body) {
    const auto* chunk = std::get_if<InstallSnapshotReply>(&body);
    const Index match = chunk == nullptr ? std::get<AppendEntriesReply>(body).match_index : 0;
    is_done_ = is_done_ || match == last_index();
    const uint64_t acknowledged = chunk != nullptr ? chunk->next_offset / kPartBytes : match;
    if (is_done_ || acknowledged <= acknowledged_) return;
    acknowledged_ = acknowledged;
    SendNext();
  }
  Index last_index() const { return kind_ == kLog ? parts_ : 100; }

  const Kind kind_;
  const uint64_t parts_;
  uint64_t acknowledged_ = 0;
  bool is_done_ = false;
  Timer timer_;
};

MultiTransportOptions Slots(size_t count) { return {.catch_up = {.groups_max = count, .lag_bytes = 0}}; }

bool AllAreDone(const std::deque<Transfer>& transfers) { return std::ranges::all_of(transfers, &Transfer::is_done); }

TEST(CatchUpTest, TimeSlicesDoubleWhileACatchUpGoesOn) {
  MemoryClock clock;
  std::vector<int64_t> seconds;
  int64_t granted = 0;
  CatchUpLimiter limiter(clock, clock, {.groups_max = 1, .time_slice_micros = 1'000'000},
                         [&](uint64_t group, bool has_slot) {
                           if (group != 1) return;
                           if (!has_slot) seconds.push_back((clock.now_micros() - granted) / 1'000'000);
                           granted = clock.now_micros();
                         });
  for (int tick = 0; tick < 130; ++tick) {
    for (const uint64_t group : {1, 2}) {
      limiter.Request(group);
      limiter.RecordProgress(group);
    }
    clock.Advance(100'000);
  }
  EXPECT_EQ(seconds, (std::vector<int64_t>{1, 2, 4}));
}

TEST(CatchUpTest, LoneCatchUpCostsOneRoundTrip) {
  for (const Transfer::Kind kind : {Transfer::kSnapshot, Transfer::kLog}) {
    TransportCluster cluster(Slots(1));
    // The first transfer is a warm-up that opens the connections. Only the second one is timed.
    const Transfer first(cluster, 1, kind, 2);
    ASSERT_TRUE(cluster.clock.RunUntil([&first] { return first.is_done(); }));
    const int64_t start = cluster.clock.now_micros();
    const Transfer transfer(cluster, 2, kind, 20);
    ASSERT_TRUE(cluster.clock.RunUntil([&transfer] { return transfer.stored == 20; }));
    EXPECT_LE(cluster.clock.now_micros() - start, (20 + 1) * kRoundTripMicros);
    EXPECT_EQ(transfer.reads, 20U);
    cluster.clock.Advance(2 * kRoundTripMicros);
    EXPECT_EQ(cluster.at(2).statistics().catching_up, 0U);
  }
}

TEST(CatchUpTest, ReceiverLimitsGroupsOfAllLeaders) {
  TransportCluster cluster(Slots(3));
  constexpr uint64_t kParts = 30;
  std::deque<Transfer> transfers;
  for (uint64_t group = 1; group <= 40; ++group) {
    transfers.emplace_back(cluster, group, group % 3 == 0 ? Transfer::kLog : Transfer::kSnapshot, kParts,
                           group % 2 == 0 ? 1 : 3);
  }
  ptrdiff_t most = 0;
  ASSERT_TRUE(cluster.clock.RunUntil([&] {
    const auto is_under_way = [](const Transfer& transfer) { return transfer.stored > 0 && transfer.stored < kParts; };
    most = std::max(most, std::ranges::count_if(transfers, is_under_way));
    return AllAreDone(transfers);
  }));
  EXPECT_EQ(most, 3);
  for (const Transfer& transfer : transfers) {
    EXPECT_LE(transfer.reads, kParts + 2) << "a waiting leader keeps reading its disk";
    EXPECT_TRUE(transfer.leader->lost.empty());
  }
}

TEST(CatchUpTest, SlightLagAndHeartbeatsNeedNoSlot) {
  TransportCluster cluster({.catch_up = {.groups_max = 1, .lag_bytes = 100 * kPartBytes}});
  const Transfer holder(cluster, 1, Transfer::kSnapshot, 10'000);
  const Transfer far_behind(cluster, 2, Transfer::kLog, 200);
  const Transfer near(cluster, 3, Transfer::kLog, 50);
  cluster.clock.Advance(1'000'000);
  EXPECT_TRUE(near.is_done());
  EXPECT_EQ(far_behind.stored, 0U);
  EXPECT_EQ(far_behind.follower.received.size(), 10U) << "its heartbeats still arrive";
  EXPECT_EQ(cluster.at(2).statistics().waiting_to_catch_up, 1U);
}

TEST(CatchUpTest, StuckGroupGivesUpItsSlotAndContinuesLater) {
  TransportCluster cluster(Slots(1));
  Transfer stuck(cluster, 1, Transfer::kSnapshot, 10);
  stuck.is_stuck = true;
  const Transfer healthy(cluster, 2, Transfer::kSnapshot, 10);
  const int64_t stall_micros = CatchUpOptions().stall_micros;
  cluster.clock.Advance(stall_micros / 2);
  EXPECT_EQ(healthy.stored, 0U);
  EXPECT_TRUE(cluster.clock.RunUntil([&healthy] { return healthy.is_done(); }, stall_micros));
  stuck.is_stuck = false;
  EXPECT_TRUE(cluster.clock.RunUntil([&stuck] { return stuck.is_done(); }, stall_micros));
}

TEST(CatchUpTest, FetchingDataInNotesKeepsTheSlot) {
  TransportCluster cluster(Slots(1));
  Transfer installing(cluster, 1, Transfer::kSnapshot, 1);
  installing.is_stuck = true;
  const Transfer waiting(cluster, 2, Transfer::kSnapshot, 1);
  for (int i = 0; i < 10; ++i) {
    cluster.clock.Advance(CatchUpOptions().stall_micros / 2);
    installing.leader->transport->SendNote(1, Topic::kMachine, kFollower, "data");
  }
  EXPECT_EQ(waiting.stored, 0U);
}

TEST(CatchUpTest, LongCatchUpsTakeTurns) {
  MultiTransportOptions options = Slots(1);
  options.catch_up.time_slice_micros = 400'000;
  TransportCluster cluster(options);
  std::deque<Transfer> transfers;
  for (uint64_t group = 1; group <= 3; ++group) transfers.emplace_back(cluster, group, Transfer::kSnapshot, 2000);
  cluster.clock.Advance(4 * options.catch_up.time_slice_micros);
  for (const Transfer& transfer : transfers) EXPECT_GT(transfer.stored, 100U);
  EXPECT_TRUE(cluster.clock.RunUntil([&transfers] { return AllAreDone(transfers); }));
}

TEST(CatchUpTest, RequestsOfDeadLeadersExpire) {
  TransportCluster cluster(Slots(1));
  std::deque<Transfer> orphans;
  for (uint64_t group = 1; group <= 50; ++group) orphans.emplace_back(cluster, group, Transfer::kSnapshot, 1000, 3);
  cluster.clock.Advance(kHeartbeatMicros);
  for (Transfer& orphan : orphans) orphan.KillLeader();
  const Transfer last(cluster, 51, Transfer::kSnapshot, 10);
  EXPECT_TRUE(cluster.clock.RunUntil([&last] { return last.is_done(); }, 3 * CatchUpOptions().stall_micros));
}

TEST(CatchUpTest, RemovedReplicaFreesItsSlot) {
  TransportCluster cluster(Slots(1));
  std::optional<Transfer> removed(std::in_place, cluster, 1, Transfer::kSnapshot, 10'000);
  std::optional<Transfer> removed_waiting(std::in_place, cluster, 2, Transfer::kSnapshot, 10'000);
  const Transfer next(cluster, 3, Transfer::kSnapshot, 10);
  cluster.clock.Advance(kHeartbeatMicros);
  removed_waiting.reset();
  removed.reset();
  EXPECT_TRUE(cluster.clock.RunUntil([&next] { return next.is_done(); }, 2 * kHeartbeatMicros));
}

TEST(CatchUpTest, AllGroupsFinishWhileConnectionsBreak) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    MultiTransportOptions options = Slots(2);
    options.catch_up.time_slice_micros = seed % 2 == 0 ? 300'000 : 30'000'000;
    TransportCluster cluster(options, seed);
    cluster.cut_ppm = 30'000;
    std::deque<Transfer> transfers;
    for (uint64_t group = 1; group <= 12; ++group) {
      transfers.emplace_back(cluster, group, group % 3 == 0 ? Transfer::kLog : Transfer::kSnapshot, 40,
                             group % 2 == 0 ? 1 : 3);
    }
    ASSERT_TRUE(cluster.clock.RunUntil([&transfers] { return AllAreDone(transfers); }, 120'000'000)) << "seed " << seed;
    cluster.cut_ppm = 0;
    cluster.clock.Advance(3 * options.catch_up.stall_micros);
    EXPECT_EQ(cluster.at(2).statistics().catching_up + cluster.at(2).statistics().waiting_to_catch_up, 0U) << seed;
  }
}

}  // namespace
}  // namespace lockstep::runtime
