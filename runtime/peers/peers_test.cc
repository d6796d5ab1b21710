#include "runtime/peers/peers.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "runtime/codec/message_codec.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::runtime {
namespace {

class Lines final : public LinkFaults {
 public:
  explicit Lines(const MemoryClock& clock) : clock_(clock) {}
  std::optional<int64_t> DelayMicros(const std::string& from, const std::string& to) override {
    if (cut && (from == "2" || to == "2")) return std::nullopt;
    if (from == "1" && delay_micros != 0) return delay_micros;
    if (from != "1" || busy_micros == 0) return 100;
    busy_until_ = std::max(busy_until_, clock_.now_micros()) + busy_micros;
    return busy_until_ - clock_.now_micros();
  }
  int64_t BreakMicros(const std::string&) override { return notice; }
  int64_t TransferMicros(const std::string&, const std::string&, size_t bytes) override {
    return micros_per_byte * static_cast<int64_t>(bytes);
  }
  size_t SocketBufferBytes() override { return micros_per_byte == 0 ? 0 : 4 << 20; }
  int64_t micros_per_byte = 0;
  size_t PieceBytes(size_t) override { return 1000; }
  bool HasCertificate(const std::string& host, const std::string& address) override {
    return address == "node:" + host && host != stranger;
  }
  bool cut = false;
  std::string stranger;
  std::string CertificateName(const std::string& host) override {
    const auto name = certificate_names.find(host);
    return name == certificate_names.end() ? "" : name->second;
  }
  std::map<std::string, std::string> certificate_names;
  int64_t notice = 5000;     // How long it takes until a cut is noticed.
  int64_t busy_micros = 0;   // What each write of node 1 takes, one after the other.
  int64_t delay_micros = 0;  // Each write of node 1 takes this long, which delays no other connection.

 private:
  const MemoryClock& clock_;
  int64_t busy_until_ = 0;
};

class Node final : public MessageReceiver, public PeersObserver {
 public:
  Node(MemoryClock& clock, MemoryNetwork& network, NodeId id, ClusterId cluster, uint32_t version = 0)
      : clock(clock), host(network, clock, std::to_string(id.number)), entropy(id.number) {
    options.cluster = cluster;
    options.self = id;
    options.application_version = version;
    options.listen_address = "node:" + std::to_string(id.number);
    Restart();
  }
  void Restart() {
    peers.reset();
    peers = std::make_unique<Peers>(clock, entropy, host, options, this);
    EXPECT_TRUE(peers->Listen().ok());
    peers->SetReceiver(7, this);
  }
  void Receive(Envelope envelope) override { received.push_back(std::move(envelope)); }
  void LoseContact(NodeId peer) override { lost.push_back(peer); }
  void OnPeerGone(NodeId peer) override { gone.push_back(peer); }
  void OnConnected(NodeId, Channel) override { ++connected; }
  void OnTrouble(const std::string& whom, const absl::Status& why) override {
    trouble = whom + ": " + std::string(why.message());
    troubled_at.push_back(clock.now_micros());
  }

  MemoryClock& clock;
  MemoryHost host;
  MemoryEntropy entropy;
  PeersOptions options;
  std::unique_ptr<Peers> peers;
  std::vector<Envelope> received;
  std::vector<NodeId> lost;
  std::vector<NodeId> gone;
  int connected = 0;
  std::string trouble;
  std::vector<int64_t> troubled_at;
};

class PeersTest : public testing::Test {
 protected:
  void Meet() {
    one.peers->SetAddress({2, 0}, "node:2");
    two->peers->SetAddress({1, 0}, "node:1");
  }
  static Envelope Beat(uint64_t round) { return {7, {{1, 0}, {2, 0}, 3, Heartbeat{0, round}}, {}}; }
  static Envelope Page(size_t bytes, Index index) {
    AppendEntries append;
    append.previous = {index - 1, index == 1 ? Term{0} : Term{3}};
    append.entries.push_back({3, static_cast<uint32_t>(bytes), EntryKind::kCommand});
    return {7, {{1, 0}, {2, 0}, 3, append}, {MakePayload(SharedBytes(std::string(bytes, 'x')))}};
  }

  MemoryClock clock;
  Lines lines{clock};
  MemoryNetwork network{lines};
  Node one{clock, network, {1, 0}, 42};
  std::unique_ptr<Node> two = std::make_unique<Node>(clock, network, NodeId{2, 0}, 42);
};

TEST_F(PeersTest, ARoundTripMayTakeLongerThanTheSilenceThatEndsAConnection) {
  one.options.FitToElectionTimeout(250'000);
  one.Restart();
  lines.delay_micros = 600'000;
  Meet();
  for (uint64_t round = 1; round <= 5; ++round) {
    one.peers->Send(Beat(round));
    clock.Advance(10'000'000);
  }
  EXPECT_EQ(two->received.size(), 5u);
  EXPECT_EQ(one.connected, 1) << one.trouble;
  // Once the link is short again, a cut is noticed as quickly as ever.
  lines.delay_micros = 0;
  clock.Advance(5'000'000);
  lines.cut = true;
  lines.notice = 60'000'000;
  ASSERT_TRUE(one.lost.empty());
  clock.Advance(one.options.silence_micros + 2 * one.options.ping_micros);
  EXPECT_FALSE(one.lost.empty());
}

TEST_F(PeersTest, AConnectionOutlastsASuddenDelayOfThreeElectionTimeouts) {
  one.options.FitToElectionTimeout(1'000'000);
  one.Restart();
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(2'000'000);
  lines.delay_micros = 1'500'000;
  clock.Advance(20'000'000);
  EXPECT_EQ(one.connected, 1);
  EXPECT_TRUE(one.lost.empty()) << one.trouble;
}

TEST_F(PeersTest, AConnectionOpensAlthoughARoundTripOutlastsAnAttempt) {
  one.options.FitToElectionTimeout(1'000'000);
  one.Restart();
  two->options.FitToElectionTimeout(1'000'000);
  two->Restart();
  lines.delay_micros = 1'500'000;
  Meet();
  for (uint64_t round = 1; round <= 80; ++round) {
    one.peers->Send(Beat(round));
    clock.Advance(100'000);
  }
  EXPECT_EQ(one.connected, 1) << one.trouble;
  EXPECT_FALSE(two->received.empty());
}

TEST_F(PeersTest, OnlyTheFirstLateAttemptIsDiscardedIfNoFrameWaits) {
  two->options.hello_timeout_micros = 60'000'000;
  two->Restart();
  lines.delay_micros = 2 * one.options.hello_timeout_micros;
  Meet();
  for (const int connected : {0, 1}) {
    one.peers->Send(Beat(1));
    clock.Advance(10 * lines.delay_micros);
    EXPECT_EQ(one.connected, connected) << one.trouble;
  }
}

TEST_F(PeersTest, OnlyAPeerWhoseConnectionsCloseAndWhosePortRefusesIsGone) {
  const auto talk = [this] {
    one.peers->Send(Beat(1));
    two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
    clock.Advance(2'000'000);
  };
  Meet();
  one.peers->SetAddress({2, 0}, "node:mistyped");
  talk();
  one.gone.clear();
  talk();
  EXPECT_TRUE(one.gone.empty()) << "its address is wrong, but it is connected";
  Meet();
  lines.cut = true;
  talk();
  EXPECT_TRUE(one.gone.empty()) << "it is silent";
  lines.cut = false;
  talk();
  talk();
  two.reset();
  clock.Advance(100'000);
  EXPECT_EQ(one.gone, (std::vector<NodeId>{{2, 0}}));
}

TEST_F(PeersTest, UnsettingAnAddressThatThePeerAnnouncesKeepsTheConnections) {
  Meet();
  one.peers->Send(Beat(1));
  two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
  clock.Advance(100'000);
  one.peers->UnsetAddress({2, 0});
  EXPECT_FALSE(one.peers->IsAddressSet({2, 0}));
  one.peers->Send(Beat(2));
  clock.Advance(100'000);
  EXPECT_EQ(two->received.size(), 2U);
  EXPECT_EQ(one.connected, 1);
}

TEST_F(PeersTest, APeerBelowTheRequiredVersionIsCutOffInBothDirections) {
  const auto exchange = [this] {
    const size_t before = one.received.size() + two->received.size();
    one.peers->Send(Beat(1));
    two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
    clock.Advance(3'000'000);
    return one.received.size() + two->received.size() - before;
  };
  Meet();
  EXPECT_EQ(one.peers->ApplicationVersionOf({2, 0}), std::nullopt);
  EXPECT_EQ(exchange(), 2u);
  EXPECT_EQ(one.peers->ApplicationVersionOf({2, 0}), 2u);

  one.peers->RequireApplicationVersion(3);
  EXPECT_EQ(exchange(), 0u);
  EXPECT_EQ(exchange(), 0u);
  EXPECT_EQ(one.peers->ApplicationVersionOf({2, 0}), std::nullopt);
  EXPECT_EQ(two->peers->trouble({1, 0}).message(),
            "the peer says: node 2 supports cluster version 2, but the cluster is at version 3: upgrade that node");

  two.reset();
  two = std::make_unique<Node>(clock, network, NodeId{2, 0}, 42, 3);
  Meet();
  EXPECT_GE(exchange(), 2u);
  EXPECT_EQ(one.peers->ApplicationVersionOf({2, 0}), 3u);
}

TEST_F(PeersTest, MessagesArrive) {
  Meet();
  one.peers->Send(Beat(1));
  one.peers->Send(Page(100'000, 1));
  clock.Advance(10'000);
  ASSERT_EQ(two->received.size(), 2u);
  EXPECT_EQ(two->received[0], Beat(1));
  EXPECT_EQ(two->received[1], Page(100'000, 1));
  EXPECT_EQ(one.connected, 1);
  EXPECT_TRUE(one.lost.empty());
  // The other direction has a connection of its own.
  two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
  clock.Advance(10'000);
  EXPECT_EQ(one.received.size(), 1u);
  EXPECT_EQ(two->connected, 1);
}

TEST_F(PeersTest, NotesArriveAtTheirGroup) {
  Meet();
  std::vector<std::string> notes;
  two->peers->SetNoteReceiver(7, [&notes](NodeId source, std::string_view bytes) {
    notes.push_back(std::to_string(source.number) + ":" + std::string(bytes));
  });
  const std::string big(100'000, 'x');
  one.peers->SendNote(7, {2, 0}, "a");
  one.peers->SendNote(8, {2, 0}, "of another group");
  one.peers->SendNote(7, {3, 0}, "to nobody");
  one.peers->SendNote(7, {2, 0}, std::string(5 << 20, 'x'));
  one.peers->Send(Beat(1));
  one.peers->SendNote(7, {2, 0}, big);
  one.peers->SendNote(7, {2, 0}, "");
  clock.Advance(100'000);
  EXPECT_EQ(notes, (std::vector<std::string>{"1:a", "1:", "1:" + big}));
  EXPECT_EQ(two->received.size(), 1u);
  two->peers->SetNoteReceiver(7, nullptr);
  one.peers->SendNote(7, {2, 0}, "b");
  clock.Advance(100'000);
  EXPECT_EQ(notes.size(), 3u);
}

TEST_F(PeersTest, OtherGroupsAreNotHeard) {
  Meet();
  Envelope other = Beat(1);
  other.group = 8;
  one.peers->Send(other);
  clock.Advance(10'000);
  EXPECT_TRUE(two->received.empty());
}

TEST_F(PeersTest, HeartbeatsOvertakeEntriesAndSnapshotsGoTheirOwnWay) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  InstallSnapshot chunk;
  chunk.last_included = {5, 3};
  chunk.configuration.configuration.voters = {{1, 0}};
  chunk.bytes = 10;
  chunk.total_bytes = 100;
  one.peers->Send({7, {{1, 0}, {2, 0}, 3, chunk}, {MakePayload(SharedBytes(std::string(10, 's')))}});
  clock.Advance(10'000);
  for (Index i = 1; i <= 10; ++i) one.peers->Send(Page(1 << 20, i));
  one.peers->Send(Beat(2));
  clock.Advance(100'000);
  ASSERT_EQ(two->received.size(), 13u);
  EXPECT_EQ(one.connected, 2);
  size_t at = 0;
  while (two->received[at] != Beat(2)) ++at;
  EXPECT_LT(at, 5u);  // Not behind all of the pages.
  EXPECT_TRUE(one.lost.empty());
}

TEST_F(PeersTest, ANewTermOrASnapshotWithdrawsTheEntriesThatWait) {
  Meet();
  InstallSnapshot chunk{.last_included = {5, 3}, .offset = 10, .bytes = 10, .total_bytes = 100};
  chunk.configuration.configuration.voters = {{1, 0}};
  const Envelope snapshot{7, {{1, 0}, {2, 0}, 3, chunk}, {MakePayload(SharedBytes(std::string(10, 's')))}};
  Envelope new_term = Beat(1);
  ++new_term.message.term;
  for (const Envelope& later : {snapshot, new_term}) {
    two->received.clear();
    for (Index i = 1; i <= 10; ++i) one.peers->Send(Page(1 << 20, i));
    Envelope other_group = Page(10, 1);
    other_group.group = 8;
    two->peers->SetReceiver(8, two.get());
    one.peers->Send(other_group);
    one.peers->Send(later);
    clock.Advance(100'000);
    EXPECT_LE(two->received.size(), 3U);
    EXPECT_EQ(std::ranges::count(two->received, later), 1);
    EXPECT_EQ(std::ranges::count(two->received, other_group), 1);
  }
}

TEST_F(PeersTest, WhatExceedsTheBudgetIsDroppedAndTold) {
  one.options.send_bytes_max = 3 << 20;
  one.Restart();
  one.peers->SetAddress({2, 0}, "node:2");
  for (Index i = 1; i <= 10; ++i) one.peers->Send(Page(1 << 20, i));
  EXPECT_FALSE(one.lost.empty());
  clock.Advance(100'000);
  EXPECT_LT(two->received.size(), 10u);
  EXPECT_GE(two->received.size(), 2u);
}

TEST_F(PeersTest, UnknownPeersAreNotReached) {
  one.peers->Send(Beat(1));
  EXPECT_EQ(one.lost, (std::vector<NodeId>{{2, 0}}));
}

TEST_F(PeersTest, AnAddressIsLearntFromAHello) {
  one.peers->SetAddress({2, 0}, "node:2");
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
  clock.Advance(10'000);
  EXPECT_EQ(one.received.size(), 1u);
}

TEST_F(PeersTest, ACopyIsNotBelievedWhateverItAnnounces) {
  for (const char* announced : {"copy:1", "node:1"}) {
    for (const bool is_set : {true, false}) {
      one.Restart();
      two->Restart();
      two->received.clear();
      one.peers->SetAddress({2, 0}, "node:2");
      is_set ? two->peers->SetAddress({1, 0}, "node:1") : two->peers->SuggestAddress({1, 0}, "node:1");
      one.peers->Send(Beat(1));
      clock.Advance(10'000);
      Node copy(clock, network, {9, 0}, 42);
      copy.options = {.cluster = 42, .self = {1, 0}, .listen_address = "copy:1", .announced_address = announced};
      copy.Restart();
      copy.peers->SetAddress({2, 0}, "node:2");
      one.lost.clear();
      for (int round = 0; round < 3; ++round) {
        copy.peers->Send(Beat(9));
        clock.Advance(1'500'000);
      }
      one.peers->Send(Beat(2));
      clock.Advance(10'000);
      EXPECT_EQ(two->received, (std::vector{Beat(1), Beat(2)}));
      EXPECT_TRUE(one.lost.empty());
      EXPECT_EQ(two->peers->AddressOf({1, 0}), "node:1");
      EXPECT_TRUE(copy.trouble.contains("registered at node:1, where another process answers")) << copy.trouble;
      // The copy neither delays the failover, nor takes the original's place.
      two->gone.clear();
      one.peers.reset();
      copy.peers->Send(Beat(9));
      clock.Advance(100'000);
      EXPECT_FALSE(two->gone.empty());
      clock.Advance(5'000'000);
      EXPECT_EQ(two->received.size(), 2U);
    }
  }
}

TEST_F(PeersTest, ANodeThatHasMovedIsToldToRegisterItsAddress) {
  Meet();
  one.options.listen_address = "moved:1";
  one.Restart();
  one.peers->SetAddress({2, 0}, "node:2");
  one.peers->Send(Beat(1));
  clock.Advance(3'000'000);
  EXPECT_TRUE(two->received.empty());
  EXPECT_TRUE(one.trouble.contains("member update")) << one.trouble;
  one.peers->Send(Beat(2));
  clock.Advance(100'000);
  two->peers->SetAddress({1, 0}, "moved:1");
  clock.Advance(500'000);
  EXPECT_EQ(two->received, std::vector{Beat(2)});
}

TEST_F(PeersTest, ACallerThatIsNotBelievedCannotFillTheMemory) {
  Meet();
  two->peers->SetAddress({1, 0}, "nowhere:1");
  for (Index i = 1; i <= 12; ++i) one.peers->Send(Page(1 << 20, i));
  clock.Advance(100'000);
  EXPECT_TRUE(one.trouble.contains("registered at nowhere:1")) << one.trouble;
}

TEST_F(PeersTest, ABrokenConnectionIsMadeAgain) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  lines.cut = true;
  one.peers->Send(Beat(2));
  clock.Advance(100'000);
  EXPECT_FALSE(one.lost.empty());
  for (int i = 0; i < 50; ++i) {
    one.peers->Send(Beat(3));
    clock.Advance(100'000);
  }
  EXPECT_EQ(two->received.size(), 1u);
  lines.cut = false;
  for (int i = 0; i < 30; ++i) {
    one.peers->Send(Beat(4));
    clock.Advance(100'000);
  }
  EXPECT_GE(two->received.size(), 2u);
  EXPECT_EQ(one.connected, 2);
}

// What TCP notices of a cut comes as long after it as it has lasted, or a quarter of an hour later.
TEST_F(PeersTest, AConnectionThatAnswersNothingIsGivenUp) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000'000);
  EXPECT_EQ(one.connected, 1) << "an idle connection answers";
  EXPECT_TRUE(one.lost.empty());
  lines.notice = 900'000'000;
  lines.cut = true;
  for (int i = 0; i < 550; ++i) {
    one.peers->Send(Beat(2));
    clock.Advance(100'000);
    if (i == 15) {
      EXPECT_EQ(one.lost, (std::vector<NodeId>{{2, 0}})) << "told within 1.5 s";
    }
  }
  lines.cut = false;
  // Whoever is reached by a peer reaches it as soon, however long it has tried in vain.
  two->peers->Send({7, {{2, 0}, {1, 0}, 3, HeartbeatReply{1}}, {}});
  one.peers->Send(Beat(3));
  clock.Advance(10'000);
  ASSERT_FALSE(two->received.empty());
  EXPECT_EQ(two->received.back(), Beat(3));
  EXPECT_EQ(one.connected, 2);
}

TEST_F(PeersTest, ARepeatableNoteOutlastsItsConnectionUntilItIsConfirmed) {
  std::vector<std::string> notes;
  two->peers->SetNoteReceiver(7, [&notes](NodeId, std::string_view note) { notes.emplace_back(note); });
  Meet();
  one.peers->SendRepeatableNote(7, {2, 0}, "confirmed");
  clock.Advance(10'000'000);
  lines.cut = true;
  one.peers->SendNote(7, {2, 0}, "lost");
  one.peers->SendRepeatableNote(7, {2, 0}, "repeated");
  lines.cut = false;
  clock.Advance(10'000'000);
  EXPECT_EQ(one.connected, 2);
  EXPECT_EQ(notes, (std::vector<std::string>{"confirmed", "repeated"}));
}

TEST_F(PeersTest, ARepeatableNoteOutlastsFailedAttemptsToConnect) {
  std::vector<std::string> notes;
  two->peers->SetNoteReceiver(7, [&notes](NodeId, std::string_view note) { notes.emplace_back(note); });
  Meet();
  lines.cut = true;
  for (const char* note : {"sent", "queued"}) {
    one.peers->SendRepeatableNote(7, {2, 0}, note);
    clock.Advance(10'000'000);
  }
  lines.cut = false;
  one.peers->SendNote(7, {2, 0}, "new");
  clock.Advance(10'000'000);
  std::ranges::sort(notes);
  EXPECT_EQ(notes, (std::vector<std::string>{"new", "queued", "sent"}));
}

// Without a peer that connects, attempts go on at least once a second.
TEST_F(PeersTest, ACutPeerIsTriedAgainSoon) {
  lines.notice = 900'000'000;
  lines.cut = true;
  Meet();
  const auto beat = [this](int times) {
    for (int i = 0; i < times; ++i) {
      one.peers->Send(Beat(1));
      clock.Advance(100'000);
    }
  };
  beat(600);
  lines.cut = false;
  beat(23);
  EXPECT_FALSE(two->received.empty()) << "an attempt takes two seconds, and the next one follows at once";
}

// What is on its way takes longer to arrive than the other side may be silent.
TEST_F(PeersTest, ASlowLineIsNoDeadOne) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  lines.busy_micros = 200'000;
  for (Index i = 1; i <= 50; ++i) one.peers->Send(Page(100 << 10, i));
  clock.Advance(15'000'000);
  EXPECT_EQ(two->received.size(), 51u);
  EXPECT_TRUE(one.lost.empty());
}

TEST_F(PeersTest, AHeartbeatOvertakesAnEntryThatTheNetworkHasTaken) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  lines.delay_micros = 900'000;
  one.peers->Send(Page(100 << 10, 1));
  clock.Advance(1000);
  lines.delay_micros = 0;
  one.peers->Send(Beat(2));
  clock.Advance(10'000);
  EXPECT_EQ(two->received, (std::vector{Beat(1), Beat(2)}));
}

TEST_F(PeersTest, AnEntryMayTakeAnyTimeWhileItsBytesArriveAndKeepsItsTokenThatLong) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  lines.micros_per_byte = 30;
  Envelope page = Page(1'000'000, 1);
  const std::weak_ptr<const void> token = page.transit_token = std::make_shared<char>();
  one.peers->Send(std::move(page));
  clock.Advance(29'000'000);
  EXPECT_EQ(two->received.size(), 1u);
  EXPECT_FALSE(token.expired());
  clock.Advance(2'000'000);
  EXPECT_EQ(two->received.size(), 2u);
  EXPECT_TRUE(token.expired());
  EXPECT_TRUE(one.lost.empty());
}

TEST_F(PeersTest, AnOrderedNoteStaysBehindALargeOneWhileOthersOvertake) {
  Meet();
  std::string order;
  two->peers->SetNoteReceiver(7, [&order](NodeId, std::string_view note) { order += note.front(); });
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  lines.micros_per_byte = 5;
  one.peers->SendNoteInOrder(7, {2, 0}, std::string(1'000'000, 'a'));
  clock.Advance(2'000'000);
  one.peers->SendNoteInOrder(7, {2, 0}, "b");
  one.peers->SendNote(7, {2, 0}, "c");
  clock.Advance(10'000'000);
  EXPECT_EQ(order, "cab");
}

TEST_F(PeersTest, ANoteTakesTheOtherConnectionWhileEntriesAreLate) {
  Meet();
  int notes = 0;
  two->peers->SetNoteReceiver(7, [&notes](NodeId, std::string_view) { ++notes; });
  one.peers->Send(Beat(1));
  one.peers->SendNote(7, {2, 0}, "renewed");
  clock.Advance(10'000);
  EXPECT_EQ(one.connected, 1);
  lines.delay_micros = 900'000;
  one.peers->Send(Page(100 << 10, 1));
  clock.Advance(600'000);
  lines.delay_micros = 0;
  one.peers->SendNote(7, {2, 0}, "renewed");
  clock.Advance(10'000);
  EXPECT_EQ(notes, 2);
  EXPECT_EQ(two->received.size(), 1u);
}

TEST_F(PeersTest, AttemptsComeLaterAndLaterAndEachNodeAtItsOwnTime) {
  lines.cut = true;
  Node three(clock, network, {3, 0}, 42);
  one.peers->SetAddress({2, 0}, "node:2");
  three.peers->SetAddress({2, 0}, "node:2");
  for (int i = 0; i < 10'000; ++i) {
    one.peers->Send(Beat(1));
    three.peers->Send({7, {{3, 0}, {2, 0}, 3, Heartbeat{0, 1}}, {}});
    clock.Advance(1000);
  }
  const auto delays = [&](const Node& node) {
    std::vector<int64_t> all;
    for (size_t i = 1; i < node.troubled_at.size(); ++i) {
      // An attempt needs 5 ms to fail, and at most 1 ms passes before there is something to send.
      all.push_back(node.troubled_at[i] - node.troubled_at[i - 1] - 5000);
    }
    return all;
  };
  const std::vector<int64_t> ones = delays(one);
  const std::vector<int64_t> threes = delays(three);
  ASSERT_GE(ones.size(), 10u);
  ASSERT_LE(ones.size(), 30u);
  int64_t most = one.options.reconnect_min_micros;
  for (const int64_t delay : ones) {
    EXPECT_GE(delay, most / 2);
    EXPECT_LE(delay, most + 1000);
    most = std::min(2 * most, one.options.reconnect_max_micros);
  }
  // Nodes that lost the same peer at once do not return to it at once.
  size_t apart = 0;
  const size_t common = std::min(ones.size(), threes.size());
  for (size_t i = 0; i < common; ++i) apart += std::abs(ones[i] - threes[i]) > 1000;
  EXPECT_GE(apart, common / 2);
}

TEST_F(PeersTest, AProcessThatComesBackIsReachedAgain) {
  Meet();
  one.peers->Send(Beat(1));
  clock.Advance(10'000);
  two.reset();
  clock.Advance(10'000);
  EXPECT_EQ(one.lost, (std::vector<NodeId>{{2, 0}}));
  two = std::make_unique<Node>(clock, network, NodeId{2, 0}, 42);
  clock.Advance(2'000'000);
  one.peers->Send(Beat(2));
  clock.Advance(2'000'000);
  ASSERT_EQ(two->received.size(), 1u);
  EXPECT_EQ(two->received[0], Beat(2));
}

TEST_F(PeersTest, StrangersAreRefusedWithAReason) {
  Node foreign(clock, network, {3, 0}, 43);
  foreign.peers->SetAddress({2, 0}, "node:2");
  foreign.peers->Send({7, {{3, 0}, {2, 0}, 3, Heartbeat{0, 1}}, {}});
  clock.Advance(50'000);
  EXPECT_TRUE(two->received.empty());
  EXPECT_NE(foreign.trouble.find("belongs to cluster"), std::string::npos) << foreign.trouble;
  EXPECT_NE(two->trouble.find("node 3"), std::string::npos) << two->trouble;
  // One that means the node's earlier life.
  one.peers->SetAddress({2, 5}, "node:2");
  one.peers->Send({7, {{1, 0}, {2, 5}, 3, Heartbeat{0, 1}}, {}});
  clock.Advance(50'000);
  EXPECT_NE(one.trouble.find("this is node 2, not 2.5"), std::string::npos) << one.trouble;
}

// Whoever calls, and whoever answers where another node was expected.
TEST_F(PeersTest, ACertificateBearsItsNodesName) {
  Meet();
  lines.certificate_names = {{"1", "lockstep-node-3"}, {"2", "lockstep-node-2"}};
  one.peers->Send(Beat(1));
  clock.Advance(1'000'000);
  EXPECT_EQ(one.trouble, "node 2: the peer says: the certificate is of lockstep-node-3, not of lockstep-node-1");
  lines.certificate_names = {{"1", "lockstep-node-1"}, {"2", "lockstep-node-3"}};
  one.peers->Send(Beat(2));
  clock.Advance(1'000'000);
  EXPECT_EQ(one.trouble, "node 2: node:2 shows the certificate of lockstep-node-3, not of lockstep-node-2");
  EXPECT_TRUE(two->received.empty());
  lines.certificate_names["2"] = "lockstep-node-2";
  one.peers->Send(Beat(3));
  clock.Advance(1'000'000);
  EXPECT_EQ(two->received.size(), 1u);
}

TEST_F(PeersTest, AStrangerMayShowOnlyItsRoster) {
  two->options.checks_hosts = true;
  two->options.hears_strangers = [] { return true; };
  two->Restart();
  one.peers->SetAddress({2, 0}, "node:2");
  one.peers->Send(Beat(1));
  std::vector<Topic> heard;
  for (const Topic topic : kTopics) {
    two->peers->SetNoteReceiver(7, topic, [&heard, topic](NodeId, std::string_view) { heard.push_back(topic); });
    one.peers->SendNote(7, topic, {2, 0}, "note");
  }
  clock.Advance(50'000);
  EXPECT_EQ(heard, std::vector{Topic::kAcknowledgedPositions});
  EXPECT_TRUE(two->received.empty());
  two->peers->SetAddress({1, 0}, "node:1");
  clock.Advance(1'000'000);
  one.peers->Send(Beat(2));
  clock.Advance(1'000'000);
  EXPECT_EQ(two->received.size(), 1u);
}

TEST_F(PeersTest, WhoeverCallsMustHaveTheCertificateOfItsAddress) {
  two->options.checks_hosts = true;
  two->Restart();
  one.peers->SetAddress({2, 0}, "node:2");
  one.peers->Send(Beat(1));
  clock.Advance(50'000);
  EXPECT_TRUE(two->received.empty());
  EXPECT_NE(one.trouble.find("node 1 is not known here"), std::string::npos) << one.trouble;
  two->peers->SetAddress({1, 0}, "node:1");
  lines.stranger = "1";
  one.peers->Send(Beat(2));
  clock.Advance(1'000'000);
  EXPECT_TRUE(two->received.empty());
  EXPECT_NE(two->trouble.find("is not valid for node:1"), std::string::npos) << two->trouble;
  lines.stranger = "";
  one.peers->Send(Beat(3));
  clock.Advance(1'000'000);
  ASSERT_EQ(two->received.size(), 1u);
  EXPECT_EQ(two->received[0], Beat(3));
}

class Babbler final : public ConnectionHandler {
 public:
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return space; }
  void OnBytes(size_t) override {}
  void OnProgress() override {}
  void OnClosed(const absl::Status&) override { closed = true; }
  std::array<char, 100> space{};
  bool closed = false;
};

// After a pause, a node finds several attempts of each peer waiting, and may read their hellos in any order.
TEST_F(PeersTest, AnAbandonedConnectionDoesNotReplaceALaterOne) {
  MemoryHost host(network, clock, "x");
  Babbler first, second;
  const auto abandoned = host.Connect("node:2", first);
  clock.Advance(1000);
  const auto current = host.Connect("node:2", second);
  clock.Advance(1000);
  for (Connection* const connection : {current.get(), abandoned.get()}) {
    connection->Write({EncodeHello({.cluster = 42, .source = {1, 0}, .dest = {2, 0}, .progress_millis = 375})});
    clock.Advance(1000);
  }
  current->Write(EncodeMessage(Beat(1)));
  clock.Advance(500'000);
  EXPECT_EQ(two->received.size(), 1U);
  EXPECT_TRUE(first.closed);
  EXPECT_FALSE(second.closed);
}

TEST_F(PeersTest, AReleaseBefore040IsNotHeardAndTheOperatorIsTold) {
  MemoryHost host(network, clock, "x");
  Babbler old;
  const auto connection = host.Connect("node:2", old);
  clock.Advance(1000);
  connection->Write({EncodeHello({.version_min = 1, .cluster = 42, .source = {1, 0}, .dest = {2, 0}})});
  connection->Write(EncodeMessage(Beat(1)));
  clock.Advance(500'000);
  EXPECT_TRUE(old.closed);
  EXPECT_TRUE(two->received.empty());
  EXPECT_EQ(two->trouble, "node 1: " + DescribeUnsupportedRelease("node 1"));
}

TEST_F(PeersTest, NonsenseAndSilenceAreCutOff) {
  MemoryHost host(network, clock, "x");
  Babbler babbler;
  auto connection = host.Connect("node:1", babbler);
  clock.Advance(1000);
  connection->Write({SharedBytes(std::string(100, '?'))});
  clock.Advance(500'000);
  EXPECT_TRUE(babbler.closed);
  Babbler silent;
  auto quiet = host.Connect("node:1", silent);
  clock.Advance(5'000'000);
  EXPECT_TRUE(silent.closed);
  EXPECT_TRUE(one.received.empty());
  // A message before a hello, and one in another's name.
  Babbler liar;
  auto lies = host.Connect("node:2", liar);
  clock.Advance(1000);
  lies->Write({EncodeHello({.cluster = 42, .source = {3, 0}, .dest = {2, 0}, .progress_millis = 375})});
  lies->Write(EncodeMessage(Beat(1)));
  clock.Advance(500'000);
  EXPECT_TRUE(liar.closed);
  EXPECT_TRUE(two->received.empty());
}

}  // namespace
}  // namespace lockstep::runtime
