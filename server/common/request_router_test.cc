#include "server/common/request_router.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/codec/hello.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

constexpr int64_t kTimeoutMicros = 1'000'000;
constexpr uint32_t kOrderedKind = 9;

RpcStatus StatusOfError(RequestError error) { return {RpcCode::kUnavailable, std::to_string(static_cast<int>(error))}; }

// A RoutingNode is a router whose messages arrive, and whose proposals end, only when a test says so.
class RoutingNode final : public runtime::Consensus, public SideChannel, public RequestRouter::Protocol {
 public:
  RoutingNode(runtime::MemoryClock& clock, uint32_t number)
      : router(clock, clock, *this, {.timeout_micros = kTimeoutMicros, .status_of = StatusOfError}) {
    raft.id = {number, 0};
    router.Attach(*this, *this, /*start=*/1);
  }

  void Follow(const RoutingNode& leader, Term term) {
    raft.leader = leader.raft.id;
    raft.current_term = term;
    raft.role = &leader == this ? Role::kLeader : Role::kFollower;
    router.OnRoleChanged(raft);
  }
  // Delivers what this node has sent, and returns the number of messages.
  size_t DeliverTo(RoutingNode& peer) {
    const std::vector<std::string> messages = std::exchange(sent, {});
    for (const std::string& message : messages) peer.router.ReceiveFromPeer(raft.id, message);
    return messages.size();
  }
  void Apply(Term term, std::string_view command) {
    const std::optional<CommandTag> tag = CommandTag::Of(command);
    if (router.Awaits(tag)) router.OnOwnApplied(*tag, runtime::SharedBytes("own"));
    router.OnApplied(term);
  }

  State raft;
  runtime::Headway progress;
  uint64_t losses = 0;
  bool is_cut_off = false;  // Each message counts as a loss.
  std::vector<std::string> sent;
  std::vector<std::string> commands;
  std::vector<runtime::AnswerDone> answers;
  std::vector<RequestRouter::CallDone> calls;
  RequestRouter router;

 private:
  absl::StatusOr<RequestId> Propose(runtime::SharedBytes command, runtime::AnswerDone done) override {
    commands.emplace_back(command.view());
    answers.push_back(std::move(done));
    return answers.size();
  }
  absl::StatusOr<RequestId> Read(std::string, ReadLevel, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange&, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  const State& state() const override { return raft; }
  runtime::Headway headway() const override { return progress; }
  void Send(NodeId, std::string bytes) override {
    sent.push_back(std::move(bytes));
    if (is_cut_off) ++losses;
  }
  uint64_t CountLosses(NodeId) const override { return losses; }
  runtime::SharedBytes EncodeCommand(const LeaderRequest& request) override {
    return runtime::SharedBytes(std::string(request.body));
  }
  LeaderReply AdmitReply(uint32_t, runtime::SharedBytes reply, RequestRouter::ReplyRoute, uint64_t) override {
    return {.status = {}, .body = std::move(reply)};
  }
  bool KeepsOrder(uint32_t kind) const override { return kind == kOrderedKind; }
  std::optional<LeaderReply> RefuseForwarded(uint32_t) override { return std::nullopt; }
  void CallForwarded(const LeaderRequest& request, RequestRouter::CallDone done) override {
    commands.push_back(request.body);
    calls.push_back(std::move(done));
  }
  void FinishCall(std::string_view, const runtime::SharedBytes& reply, RequestRouter::CallDone done) override {
    done({}, "finished " + std::string(reply.view()));
  }
};

class RequestRouterTest : public testing::Test {
 protected:
  // Returns after how many timeouts a command of `bytes` ends with `error`, or 0 if it does not.
  // `meanwhile` runs at the start of each timeout, with its number.
  int CountTimeouts(
      size_t bytes, RequestError error, const std::function<void(int)>& meanwhile = [](int) {}) {
    result_.clear();
    Route(origin_, {.body = std::string(bytes, 'x')});
    int timeouts = 0;
    for (; timeouts < 100 && result_.empty(); ++timeouts) {
      meanwhile(timeouts);
      clock_.Advance(kTimeoutMicros);
    }
    return result_ == StatusOfError(error).text ? timeouts : 0;
  }

  // Appends the request's reply, or the text of its error, to `result_`.
  void Route(RoutingNode& node, LeaderRequest request = {.body = "put"}) {
    node.router.Route(std::move(request), nullptr, [this](const RpcStatus& status, const runtime::SharedBytes& reply) {
      result_ += status.ok() ? reply.view() : status.text;
    });
  }
  void Elect(const RoutingNode& leader, Term term) {
    for (RoutingNode* const node : {&origin_, &first_, &second_}) node->Follow(leader, term);
  }
  void Pass() { clock_.Advance(kTimeoutMicros / 10); }
  // The second node is elected, and the origin applies its first command.
  void FailOver() {
    Elect(second_, 2);
    origin_.Apply(2, "");
    Pass();
  }

  runtime::MemoryClock clock_;
  RoutingNode origin_{clock_, 1};
  RoutingNode first_{clock_, 2};
  RoutingNode second_{clock_, 3};
  State& follower_ = origin_.raft;
  runtime::Headway& headway_ = origin_.progress;
  std::string result_;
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

TEST_F(RequestRouterTest, ARequestWaitsAsLongAsAnElectionTakes) {
  headway_.timeout_micros = 2 * kTimeoutMicros;
  EXPECT_EQ(CountTimeouts(0, RequestError::kNoLeader), 5);
}

TEST_F(RequestRouterTest, APauseOfThisNodeDoesNotCountTowardTheTimeout) {
  Elect(first_, 1);
  Route(origin_);
  clock_.Pass(10 * kTimeoutMicros);
  clock_.Advance(kTimeoutMicros / 2);
  EXPECT_EQ(result_, "");
  clock_.Advance(kTimeoutMicros / 2);
  EXPECT_EQ(result_, StatusOfError(RequestError::kTimeout).text);
}

TEST_F(RequestRouterTest, ACommandThatItsLeaderCommittedIsAnsweredFromTheLog) {
  Elect(first_, 1);
  Route(origin_);
  origin_.DeliverTo(first_);
  first_.answers.at(0)({.status = absl::UnknownError("stopped")});
  first_.DeliverTo(origin_);
  Elect(second_, 2);
  Pass();
  origin_.Apply(1, first_.commands.at(0));
  EXPECT_EQ(result_, "") << "the callback must not run within the driver";
  FailOver();
  EXPECT_EQ(result_, "own");
  EXPECT_TRUE(origin_.sent.empty());
}

TEST_F(RequestRouterTest, ACommandIsRepeatedOnceTheLogShowsThatItWasLost) {
  Elect(first_, 1);
  Route(origin_);
  origin_.DeliverTo(first_);
  Elect(second_, 2);
  origin_.Apply(1, "");
  Pass();
  EXPECT_TRUE(origin_.sent.empty());
  FailOver();
  EXPECT_EQ(origin_.DeliverTo(second_), 1U);
  // The first leader's late refusal is not that of the second attempt.
  first_.answers.at(0)({.status = absl::UnavailableError(""), .reason = effect::Reason::kLeadershipLost});
  EXPECT_EQ(first_.DeliverTo(origin_), 1U);
  Pass();
  EXPECT_TRUE(origin_.sent.empty());
  second_.answers.at(0)({.reply = "second"});
  second_.DeliverTo(origin_);
  origin_.Apply(2, second_.commands.at(0));
  Pass();
  EXPECT_EQ(result_, "second");
}

TEST_F(RequestRouterTest, TheCommandsOfOthersAreNotTakenForOwnOnes) {
  Elect(first_, 1);
  Route(origin_);
  origin_.DeliverTo(first_);
  Route(second_);
  second_.DeliverTo(first_);
  Route(first_, {.body = first_.commands.at(0)});
  for (const size_t i : {1, 2}) EXPECT_FALSE(origin_.router.MayAwait(1, CommandTag::Of(first_.commands.at(i)))) << i;
  EXPECT_TRUE(origin_.router.MayAwait(1, CommandTag::Of(first_.commands.at(0))));
}

TEST_F(RequestRouterTest, ALeaderOfALaterTermRefusesALateRequest) {
  Elect(first_, 1);
  Route(origin_);
  Elect(first_, 3);
  origin_.DeliverTo(first_);
  EXPECT_TRUE(first_.commands.empty());
}

TEST_F(RequestRouterTest, ASnapshotHidesTheOutcome) {
  Elect(first_, 1);
  Route(origin_);
  origin_.sent.clear();
  origin_.router.OnRestored();
  FailOver();
  EXPECT_EQ(result_, StatusOfError(RequestError::kLeaderFailed).text);
  EXPECT_TRUE(origin_.sent.empty());
}

TEST_F(RequestRouterTest, ALeaderOfRelease030IsRefusedWithAdvice) {
  Elect(first_, 1);
  Route(origin_);
  runtime::proto::PeerMessage message;
  ASSERT_TRUE(message.ParseFromString(std::exchange(origin_.sent, {}).at(0)));
  // That release knows no terms, and refuses a method that it does not know.
  const runtime::proto::PeerRequest request = message.request();
  EXPECT_FALSE(request.method().empty());
  message.mutable_reply()->set_id(request.id());
  message.mutable_reply()->set_start(request.start());
  message.mutable_reply()->set_code(static_cast<uint32_t>(RpcCode::kInternal));
  origin_.router.ReceiveFromPeer(first_.raft.id, message.SerializeAsString());
  Pass();
  EXPECT_EQ(result_, "lockstep: " + runtime::DescribeUnsupportedRelease("node 2"));
  EXPECT_TRUE(origin_.sent.empty());
}

TEST_F(RequestRouterTest, AFollowerOfRelease030IsRefusedWithAdvice) {
  Elect(first_, 1);
  runtime::proto::PeerMessage message;
  message.mutable_request()->set_body("put");
  first_.router.ReceiveFromPeer(origin_.raft.id, message.SerializeAsString());
  ASSERT_TRUE(message.ParseFromString(first_.sent.at(0)));
  EXPECT_EQ(message.reply().text(), "lockstep: " + runtime::DescribeUnsupportedRelease("node 1"));
  EXPECT_TRUE(first_.commands.empty());
  // An ordered command has no term in any release.
  Route(origin_, {.kind = kOrderedKind, .body = "batch", .keeps_order = true});
  Pass();
  origin_.DeliverTo(first_);
  EXPECT_EQ(first_.commands, std::vector<std::string>{"batch"});
}

TEST_F(RequestRouterTest, ALostRequestIsWithdrawnAndRepeated) {
  Elect(first_, 1);
  Route(origin_);
  const std::vector<std::string> late = std::exchange(origin_.sent, {});
  Pass();
  EXPECT_TRUE(origin_.sent.empty());
  // The answer to the first withdrawal is lost too.
  for (int i = 0; i < 2; ++i) {
    first_.sent.clear();
    ++origin_.losses;
    Pass();
    EXPECT_EQ(origin_.DeliverTo(first_), 1U);
  }
  first_.DeliverTo(origin_);
  Pass();
  EXPECT_EQ(origin_.DeliverTo(first_), 1U);
  origin_.sent = late;
  origin_.DeliverTo(first_);
  ASSERT_EQ(first_.commands.size(), 1U);
  first_.answers.at(0)({.reply = "first"});
  first_.DeliverTo(origin_);
  EXPECT_EQ(result_, "first");
}

TEST_F(RequestRouterTest, ManyLostRequestsAreWithdrawnOnceInEachTick) {
  constexpr size_t kRequests = 2500;
  Elect(first_, 1);
  for (size_t i = 0; i < kRequests; ++i) Route(origin_);
  Pass();
  origin_.sent.clear();
  ++origin_.losses;
  origin_.is_cut_off = true;
  clock_.Advance(kTimeoutMicros / 60);
  EXPECT_EQ(origin_.sent.size(), kRequests);
}

TEST_F(RequestRouterTest, AnAcceptedRequestCannotBeWithdrawn) {
  Elect(first_, 1);
  Route(origin_);
  origin_.DeliverTo(first_);
  for (const Term term : {1, 3}) {
    first_.Follow(first_, term);
    ++origin_.losses;
    Pass();
    EXPECT_EQ(origin_.DeliverTo(first_), 1U);
    EXPECT_TRUE(first_.sent.empty()) << term;
  }
}

TEST_F(RequestRouterTest, AForgottenRequestCannotBeWithdrawn) {
  AcceptedRequests accepted;
  for (uint64_t id = 1; id <= AcceptedRequests::kRequestsMax + 1; ++id) ASSERT_TRUE(accepted.Accept({{}, id, 7, 1}));
  EXPECT_FALSE(accepted.Withdraw({{}, 1, 7, 1}));
  EXPECT_TRUE(accepted.Withdraw({{}, 1, 8, 1}));
  accepted.Release({{}, 2, 7, 1});
  EXPECT_TRUE(accepted.Withdraw({{}, 2, 7, 1}));
}

TEST_F(RequestRouterTest, AFormerLeaderForwardsTheCommandsOfClientsThatItHasLost) {
  Elect(first_, 1);
  Route(first_);
  Route(first_, {.body = "own decision", .own_term = 1});
  Elect(second_, 2);
  for (const runtime::AnswerDone& done : first_.answers) {
    done({.status = absl::UnavailableError(""), .reason = effect::Reason::kLeadershipLost});
  }
  Pass();
  first_.DeliverTo(second_);
  ASSERT_EQ(second_.commands.size(), 1U);
  EXPECT_TRUE(second_.commands[0].starts_with("put"));
  EXPECT_EQ(result_, StatusOfError(RequestError::kLeaderChanged).text);
}

TEST_F(RequestRouterTest, ALeadersOwnDecisionIsNotProposedAgainLater) {
  Elect(first_, 1);
  Route(first_, {.body = "own decision", .own_term = 1});
  first_.answers.at(0)({.status = absl::UnavailableError(""), .reason = effect::Reason::kTransferInProgress});
  Pass();
  EXPECT_EQ(first_.commands.size(), 1U);
  EXPECT_EQ(result_, StatusOfError(RequestError::kLeaderChanged).text);
}

TEST_F(RequestRouterTest, AMethodIsRepeatedUnlessItsCommandIsInTheLog) {
  Elect(first_, 1);
  Route(origin_, {.method = "add"});
  origin_.DeliverTo(first_);
  first_.calls.at(0)(StatusOfError(RequestError::kLeaderChanged), "");
  first_.DeliverTo(origin_);
  Pass();
  EXPECT_EQ(origin_.DeliverTo(first_), 1U);
  FailOver();
  origin_.DeliverTo(second_);
  EXPECT_EQ(second_.calls.size(), 1U);
  second_.calls.at(0)(StatusOfError(RequestError::kLeaderFailed), "");
  second_.DeliverTo(origin_);
  origin_.Apply(2, second_.commands.at(0));
  origin_.Apply(3, "");
  Pass();
  EXPECT_EQ(result_, "finished own");
}

TEST_F(RequestRouterTest, ALongRequestWaitsNoLongerForALeader) {
  EXPECT_EQ(CountTimeouts(3 * Pieces::kPieceBytes + 1, RequestError::kNoLeader), 1);
}

}  // namespace
}  // namespace lockstep::server
