#include "runtime/driver/deliveries.h"

#include <gtest/gtest.h>

#include <string>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

// A leader of two voters has one durable entry, which its responsive follower has not acknowledged.
class DeliveriesTest : public testing::Test {
 protected:
  static constexpr NodeId kLeader{1, 0};
  static constexpr NodeId kFollower{2, 0};

  DeliveriesTest() {
    ConfigurationEntry members;
    members.configuration.voters = {kLeader, kFollower};
    leader_.id = kLeader;
    leader_.log = Log({}, members);
    leader_.storage.durable_index = 1;
    leader_.leading.peers.push_back({kFollower, {}});
    activity_.OnResponse(kFollower);
  }

  // Returns the token of a new message with that entry, or null if the message is not sent.
  TransitToken Send(uint32_t bytes) {
    AppendEntries append;
    append.entries.push_back({1, bytes, EntryKind::kCommand});
    Envelope envelope{0, {kLeader, kFollower, 1, append}, {MakePayload(SharedBytes(std::string(bytes, 'x')))}};
    return deliveries_.Track(envelope) ? envelope.transit_token : nullptr;
  }
  // Counts a check without progress, as the Raft core does, unless it is postponed. Returns true in that case.
  bool IsCheckPostponed() {
    const bool is_postponed = deliveries_.PostponesQuorumCheck(leader_, activity_);
    if (!is_postponed) ++leader_.leading.peers.front().progress.stalled_checks;
    return is_postponed;
  }

  MemoryClock clock_;
  PeerActivity activity_{clock_, 1'000'000};
  State leader_;
  Deliveries deliveries_;
};

TEST_F(DeliveriesTest, AMessageIsNotRepeatedOnItsWay) {
  TransitToken token = Send(100);
  ASSERT_NE(token, nullptr);
  EXPECT_EQ(Send(100), nullptr);
  token = nullptr;
  EXPECT_NE(Send(100), nullptr);
}

TEST_F(DeliveriesTest, AChunkIsNotRepeatedOnItsWay) {
  Envelope first{0, {kLeader, kFollower, 1, {}}, {}};
  InstallSnapshot& chunk = first.message.body.emplace<InstallSnapshot>();
  chunk.last_included = {5, 1};
  chunk.bytes = 10;
  Envelope copy = first;
  ASSERT_TRUE(deliveries_.Track(first));
  EXPECT_FALSE(deliveries_.Track(copy));
  std::get<InstallSnapshot>(copy.message.body).offset = 10;
  EXPECT_TRUE(deliveries_.Track(copy));
}

TEST_F(DeliveriesTest, APeerThatHasReceivedAnEntryCannotPostponeChecksByReceivingItAgain) {
  TransitToken token = Send(100'000);
  EXPECT_FALSE(IsCheckPostponed());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(IsCheckPostponed());
  for (int i = 0; i < 100; ++i) {
    token = nullptr;
    token = Send(100'000);
    ASSERT_FALSE(IsCheckPostponed());
  }
}

TEST_F(DeliveriesTest, ALeaderWithoutItsDiskOrItsQuorumIsCheckedOnTime) {
  const TransitToken token = Send(100'000);
  EXPECT_FALSE(IsCheckPostponed());
  leader_.storage.durable_index = 0;
  EXPECT_FALSE(IsCheckPostponed());
  leader_.storage.durable_index = 1;
  EXPECT_TRUE(IsCheckPostponed());
  activity_.OnContactLost(kFollower);
  EXPECT_FALSE(IsCheckPostponed());
}

}  // namespace
}  // namespace lockstep::runtime
