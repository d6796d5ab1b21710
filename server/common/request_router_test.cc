#include "server/common/request_router.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutMicros = 1'000'000;
constexpr int64_t kHandoverMicros = kTimeoutMicros / 3;

// The fixture is a follower whose leader replies only when a test says so.
class RequestRouterTest : public testing::Test, public Consensus, public SideChannel, public RequestRouter::Protocol {
 protected:
  RequestRouterTest() { router_.Attach(*this, *this, /*start=*/1); }

  // Returns after how many timeouts a command of `bytes` ends with `error`, or 0 if it does not.
  // `meanwhile` runs at the start of each timeout, with its number.
  int CountTimeouts(
      size_t bytes, RequestError error, const std::function<void(int)>& meanwhile = [](int) {}) {
    std::optional<RpcStatus> result;
    router_.Route({.body = std::string(bytes, 'x')}, nullptr,
                  [&result](const RpcStatus& status, const SharedBytes&) { result = status; });
    int timeouts = 0;
    for (; timeouts < 100 && !result.has_value(); ++timeouts) {
      meanwhile(timeouts);
      clock_.Advance(kTimeoutMicros);
    }
    return result.has_value() && result->text == StatusOfError(error).text ? timeouts : 0;
  }

  // Forwards a command to node 2, which replies after `micros`. Meanwhile, `next_leader` leads.
  bool Succeeds(int64_t micros, NodeId next_leader) {
    follower_.leader = {2, 0};
    router_.OnRoleChanged(follower_);
    std::optional<RpcStatus> result;
    router_.Route({}, nullptr, [&result](const RpcStatus& status, const SharedBytes&) { result = status; });
    follower_.leader = next_leader;
    router_.OnRoleChanged(follower_);
    clock_.Advance(micros);
    PeerCalls leader(
        clock_, clock_, kTimeoutMicros,
        {.on_request = [&leader](const auto&, const PeerCalls::Source& source) { leader.Reply(source, {}); }});
    leader.Attach(*this, /*start=*/2);
    leader.Receive({1, 0}, std::exchange(sent_, {}));
    router_.ReceiveFromPeer({2, 0}, sent_);
    return result.value().ok();
  }

  MemoryClock clock_;
  State follower_;
  Headway headway_;
  std::optional<uint32_t> peers_version_ = 1;
  uint64_t losses_ = 1;

 private:
  static RpcStatus StatusOfError(RequestError error) {
    return {RpcCode::kUnavailable, std::to_string(static_cast<int>(error))};
  }

  absl::StatusOr<RequestId> Propose(SharedBytes, AnswerDone) override { return absl::UnimplementedError(""); }
  absl::StatusOr<RequestId> Read(std::string, ReadLevel, AnswerDone) override { return absl::UnimplementedError(""); }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange&, AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId, AnswerDone) override { return absl::UnimplementedError(""); }
  const State& state() const override { return follower_; }
  Headway headway() const override { return headway_; }
  void Send(NodeId, std::string bytes) override { sent_ = std::move(bytes); }
  std::optional<uint32_t> VersionOf(NodeId) const override { return peers_version_; }
  uint64_t CountLosses(NodeId) const override { return losses_; }
  SharedBytes EncodeCommand(const LeaderRequest&) override { return {}; }
  LeaderReply AdmitReply(uint32_t, SharedBytes, RequestRouter::ReplyRoute, uint64_t) override { return {}; }
  std::optional<LeaderReply> RefuseForwarded(uint32_t) override { return std::nullopt; }
  void CallForwarded(const LeaderRequest&, RequestRouter::CallDone) override {}

  std::string sent_;
  RequestRouter router_{clock_, clock_, *this, {.timeout_micros = kTimeoutMicros, .status_of = StatusOfError}};
};

TEST_F(RequestRouterTest, ARequestOfAnySizeWaitsWhileBytesArriveAndNoLonger) {
  follower_.leader = {2, 0};
  for (const size_t bytes : {size_t{0}, 3 * Pieces::kPieceBytes + 1}) {
    EXPECT_EQ(CountTimeouts(bytes, RequestError::kTimeout), 1);
    const auto arrive = [this](int timeout) { headway_.link.backlog_steps += timeout < 20 ? 1 : 0; };
    EXPECT_EQ(CountTimeouts(bytes, RequestError::kTimeout, arrive), 21);
  }
}

TEST_F(RequestRouterTest, TheBytesOfOthersDoNotKeepALostRequestWaiting) {
  follower_.leader = {2, 0};
  const auto lose = [this](int timeout) {
    ++headway_.link.backlog_steps;
    if (timeout == 2) ++headway_.link.losses;
  };
  EXPECT_EQ(CountTimeouts(0, RequestError::kTimeout, lose), 3);
}

TEST_F(RequestRouterTest, ARequestWaitsAsLongAsEntriesTake) {
  headway_.latency_micros = kTimeoutMicros;
  EXPECT_EQ(CountTimeouts(0, RequestError::kNoLeader), 5);
  follower_.leader = {2, 0};
  EXPECT_EQ(CountTimeouts(0, RequestError::kTimeout), 5);
  headway_.latency_micros = kTimeoutMicros / 5;
  EXPECT_EQ(CountTimeouts(0, RequestError::kTimeout), 1);
}

TEST_F(RequestRouterTest, AFormerLeaderMayReplyWhileItIsConnectedAndAboutAsFastAsBefore) {
  const int64_t latency = kHandoverMicros / 2;
  ASSERT_TRUE(Succeeds(latency, {2, 0}));
  EXPECT_FALSE(Succeeds(5 * latency, {3, 0}));
  EXPECT_TRUE(Succeeds(3 * latency, {3, 0}));
  peers_version_.reset();
  EXPECT_FALSE(Succeeds(latency, {3, 0}));
}

TEST_F(RequestRouterTest, AFormerLeaderThatHasSlowedDownMayReplyUntilItsConnectionIsLost) {
  EXPECT_FALSE(Succeeds(2 * kHandoverMicros, {3, 0}));
  EXPECT_TRUE(Succeeds(kHandoverMicros - 1, {3, 0}));
  clock_.RunAfter(kHandoverMicros / 2, [this] { ++losses_; });
  EXPECT_FALSE(Succeeds(kHandoverMicros - 1, {3, 0}));
}

TEST_F(RequestRouterTest, AFormerLeaderMayTakeAboutAsLongAsThisNodeToApplyItsEntries) {
  const int64_t backlog = kTimeoutMicros / 7;
  for (const int64_t factor : {6, 4}) {
    follower_.log.Append({1, 0, EntryKind::kNoOp});
    clock_.RunAfter(backlog, [this] { ++follower_.applied_index; });
    EXPECT_EQ(Succeeds(factor * backlog, {3, 0}), factor == 4) << factor;
  }
}

TEST_F(RequestRouterTest, ALongRequestWaitsNoLongerForALeader) {
  EXPECT_EQ(CountTimeouts(3 * Pieces::kPieceBytes + 1, RequestError::kNoLeader), 1);
}

}  // namespace
}  // namespace lockstep::runtime
