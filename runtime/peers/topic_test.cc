// Tests that the topics of different groups do not collide, and that non-Raft peer messages (notes) remain compatible
// with release 0.4.0.
#include "runtime/peers/topic.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {
namespace {

constexpr NodeId kOne = {1, 0};
constexpr NodeId kTwo = {2, 0};
constexpr NodeId kReleased = {3, 0};
constexpr uint64_t kBit60 = uint64_t{1} << 60;
// With some topics, these group ids produce the same key in the frame header (NoteKey) as group 0 or group 7 does.
constexpr uint64_t kGroups[] = {0, 7, ~uint64_t{0}, ~uint64_t{7}, kBit60, 2 * kBit60, 4 * kBit60, 3 * kBit60 + 7};

std::string Name(uint64_t group, Topic topic) {
  return std::to_string(group) + "/" + std::to_string(static_cast<int>(topic));
}

// Returns the eight bytes that identify `group` and `topic` at the start of a message's header, as release 0.4.0
// writes them.
std::string ReleasedKey(uint64_t group, Topic topic) {
  constexpr uint64_t kMasks[] = {0,
                                 0xffffffffffffffff,
                                 0xbfffffffffffffff,
                                 0xdfffffffffffffff,
                                 0xefffffffffffffff,
                                 0xf7ffffffffffffff,
                                 0xfbffffffffffffff};
  const uint64_t key = group ^ kMasks[static_cast<size_t>(topic)];
  std::string bytes;
  for (int shift = 0; shift < 64; shift += 8) bytes.push_back(static_cast<char>(key >> shift));
  return bytes;
}

// RawPeer accepts any handshake, and records the non-Raft messages (notes) that it receives.
struct RawPeer final : ConnectionHandler {
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return reader.Space(); }
  void OnBytes(size_t count) override {
    reader.Filled(count);
    while (const auto frame = *reader.Next()) {
      if (frame->kind == FrameKind::kHello) connection->Write({EncodeHelloReply({2, "", kReleased})});
      if (frame->kind == FrameKind::kNote) notes.emplace_back(frame->header.view(), frame->payload.view());
    }
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status&) override {}

  FrameReader reader{FrameLimits{}};
  std::vector<std::pair<std::string, std::string>> notes;  // Holds each non-Raft message's header and payload.
  std::unique_ptr<Connection> connection;
};

class TopicTest : public testing::Test, public PeersObserver {
 protected:
  TopicTest() {
    EXPECT_TRUE(one_.Listen().ok());
    EXPECT_TRUE(two_.Listen().ok());
    one_.SetAddress(kTwo, "2:1");
  }
  void OnTrouble(const std::string&, const absl::Status& why) override { troubles_.emplace_back(why.message()); }

  // Makes node 2 record each non-Raft message of this group and topic as the subscription's name, ":" and the text.
  void Subscribe(uint64_t group, Topic topic) {
    two_.SetNoteReceiver(group, topic, [this, name = Name(group, topic)](NodeId, std::string_view note) {
      received_.push_back(name + ":" + std::string(note));
    });
  }
  std::vector<std::string> Received() {
    clock_.Advance(1000);
    return std::exchange(received_, {});
  }
  void SendRaw(const std::string& header, const std::string& payload = "") {
    if (raw_.connection == nullptr) {
      raw_.connection = host_.Connect("2:1", raw_);
      clock_.Advance(1000);
      raw_.connection->Write({EncodeHello({.cluster = 42, .source = kReleased, .dest = kTwo, .progress_millis = 375})});
    }
    raw_.connection->Write({EncodeFrameHead(FrameKind::kNote, header, payload.size()), SharedBytes(payload)});
  }

  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  LinkFaults faults_;
  MemoryNetwork network_{faults_};
  MemoryHost host_{network_, clock_, "host"};
  std::vector<std::string> received_;
  std::vector<std::string> troubles_;
  Peers one_{clock_, entropy_, host_, {.cluster = 42, .self = kOne, .listen_address = "1:1"}, nullptr};
  Peers two_{clock_, entropy_, host_, {.cluster = 42, .self = kTwo, .listen_address = "2:1"}, this};
  RawPeer raw_;
};

TEST_F(TopicTest, EachNoteReachesOnlyItsGroupAndTopic) {
  for (const uint64_t group : kGroups) {
    for (const Topic topic : kTopics) Subscribe(group, topic);
  }
  for (const uint64_t group : kGroups) {
    for (const Topic topic : kTopics) {
      one_.SendNote(group, topic, kTwo, "x");
      EXPECT_EQ(Received(), std::vector<std::string>{Name(group, topic) + ":x"});
    }
  }
}

TEST_F(TopicTest, ANoteWithoutAReceiverDoesNotReachAnotherGroupWithItsKey) {
  Subscribe(0, Topic::kApplication);
  Subscribe(~uint64_t{0}, Topic::kApplication);
  Subscribe(7, Topic::kApplication);
  one_.SendNote(0, Topic::kBootstrap, kTwo, "x");
  one_.SendNote(~uint64_t{7}, Topic::kBootstrap, kTwo, "x");
  EXPECT_EQ(Received(), std::vector<std::string>{});
}

TEST_F(TopicTest, ReleasedNodesFindTheHeaderThatTheyExpect) {
  const auto listener = host_.Listen("3:1", [this](std::unique_ptr<Connection> connection) {
    raw_.connection = std::move(connection);
    raw_.connection->SetHandler(raw_);
  });
  one_.SetAddress(kReleased, "3:1");
  for (const uint64_t group : kGroups) {
    for (const Topic topic : kTopics) {
      one_.SendNote(group, topic, kReleased, "x");
      clock_.Advance(1000);
      ASSERT_EQ(raw_.notes.size(), 1u);
      EXPECT_EQ(raw_.notes[0].first, ReleasedKey(group, topic) + "x");
      EXPECT_EQ(raw_.notes[0].second.empty(), group == 0);
      raw_.notes.clear();
    }
  }
}

TEST_F(TopicTest, ANoteWithoutALabelIsOfGroupZero) {
  for (const uint64_t group : kGroups) {
    for (const Topic topic : kTopics) Subscribe(group, topic);
  }
  for (const Topic topic : kTopics) {
    SendRaw(ReleasedKey(0, topic) + "x");
    SendRaw(ReleasedKey(7, topic) + "x");
    EXPECT_EQ(Received(), std::vector<std::string>{Name(0, topic) + ":x"});
  }
}

TEST_F(TopicTest, DamagedNotesAreDroppedAndReported) {
  Subscribe(7, Topic::kApplication);
  const std::string label = ReleasedKey(7, Topic::kApplication) + '\0';
  SendRaw("short");
  SendRaw(ReleasedKey(7, Topic::kApplication), "short");
  SendRaw(ReleasedKey(8, Topic::kApplication), label);
  SendRaw(ReleasedKey(7, Topic::kApplication) + "good", label);
  EXPECT_EQ(Received(), std::vector<std::string>{"7/0:good"});
  EXPECT_EQ(troubles_.size(), 3u);
}

}  // namespace
}  // namespace lockstep::runtime
