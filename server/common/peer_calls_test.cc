#include "server/common/peer_calls.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

constexpr NodeId kPeer{2, 0};
constexpr uint64_t kStart = 77;

// The fixture is a single node that replies to itself.
class PeerCallsTest : public testing::Test, public SideChannel {
 protected:
  PeerCallsTest() {
    calls.Attach(*this, kStart);
    while (body.size() < 5 * Pieces::kPieceBytes) body += std::to_string(body.size());
  }
  void Send(NodeId /*peer*/, std::string bytes) override { sent.push_back(std::move(bytes)); }
  void SendRepeatable(NodeId /*peer*/, std::string bytes) override { sent.insert(sent.end(), 2, bytes); }
  void Reply() {
    calls.Reply({kPeer, 9, kStart}, {.status = {RpcCode::kOk, "words"}, .body = runtime::SharedBytes(body)});
  }
  // Returns the test's reply in protobuf's standard serialization.
  std::string Encoded() const {
    runtime::proto::PeerMessage message;
    message.mutable_reply()->set_id(9);
    message.mutable_reply()->set_start(kStart);
    message.mutable_reply()->set_text("words");
    message.mutable_reply()->set_body(body);
    return message.SerializeAsString();
  }
  void ExpectAnswered() const {
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers[0].status.text, "words");
    EXPECT_TRUE(answers[0].body.view() == body);
  }

  runtime::MemoryClock clock;
  std::string body;
  std::vector<std::string> sent;
  std::vector<LeaderReply> answers;
  PeerCalls calls{clock, clock, 1'000'000, {.on_reply = [this](NodeId, uint64_t id, const LeaderReply& reply) {
                    EXPECT_EQ(id, 9U);
                    answers.push_back(reply);
                  }}};
};

TEST_F(PeerCallsTest, SendsALongReplyAsPlainProtobufOnePiecePerIteration) {
  Reply();
  std::string whole;
  while (clock.RunNext()) {
    ASSERT_EQ(sent.size(), 1U);
    runtime::proto::PeerMessage message;
    ASSERT_TRUE(message.ParseFromString(sent[0]));
    EXPECT_EQ(message.piece().offset(), whole.size());
    EXPECT_LE(message.piece().bytes().size(), Pieces::kPieceBytes);
    whole += message.piece().bytes();
    sent.clear();
  }
  EXPECT_TRUE(whole == Encoded());
}

TEST_F(PeerCallsTest, AShortReplyMayBeRepeated) {
  for (const bool not_leader : {true, false}) {
    calls.Reply({kPeer, 9, kStart}, {.not_leader = not_leader});
    EXPECT_EQ(std::exchange(sent, {}).size(), 2U);
  }
}

TEST_F(PeerCallsTest, ReassemblesReorderedAndDuplicatedPieces) {
  Reply();
  clock.Advance(0);
  for (size_t i = sent.size(); i-- > 0;) calls.Receive(kPeer, sent[i == 2 ? 3 : i]);
  EXPECT_TRUE(answers.empty());
  calls.Receive(kPeer, sent[2]);
  ExpectAnswered();
}

TEST_F(PeerCallsTest, APieceMayTakeAnyTimeOnASlowLink) {
  Reply();
  clock.Advance(0);
  for (const std::string& piece : sent) {
    clock.Advance(3'600'000'000);
    calls.Receive(kPeer, piece);
  }
  ExpectAnswered();
}

TEST_F(PeerCallsTest, AMessageThatHasLostAPieceIsDroppedOnceOthersPassIt) {
  Pieces pieces(clock, clock, 1000);
  runtime::proto::Piece piece;
  piece.set_bytes("x");
  piece.set_total(2);
  ASSERT_FALSE(pieces.Take(kPeer, piece).has_value());
  clock.Advance(2000);
  piece.set_total(1);
  for (uint64_t number = 1; number <= 3; ++number) {
    EXPECT_EQ(pieces.unfinished_bytes(), 2U);
    piece.set_number(number);
    EXPECT_TRUE(pieces.Take(kPeer, piece).has_value());
  }
  EXPECT_EQ(pieces.unfinished_bytes(), 0U);
}

TEST_F(PeerCallsTest, ALaterReleaseMayAddFieldsBehindTheBody) {
  Pieces other(clock, clock, 0);
  other.Attach(*this, 1);
  other.Send(kPeer, Encoded() + "\x78\x01");  // The suffix encodes an unknown field 15 with the value 1.
  clock.Advance(0);
  for (const std::string& piece : sent) calls.Receive(kPeer, piece);
  ExpectAnswered();
}

}  // namespace
}  // namespace lockstep::server
