// RequestRouter brings requests to the leader from whichever node receives them.
//
//     service --> RequestRouter --> this node's log, if it leads
//                       `---------> the leader's RequestRouter, over the side channel (peer_calls.h)
//
// A request that certainly had no effect is retried until its deadline, so it takes effect exactly once. A forwarded
// attempt is valid only in the term in which it was sent, and its command carries a tag (command_tag.h). It ends with
// the first of these:
//
//     the leader replies, or this node applies the tag     the reply is the result
//     the leader refuses it, or confirms its withdrawal    it is retried
//     this node applies a command of a later term          it is retried, unless it may have taken effect unseen
//
// Commands are opaque here; a client protocol supplies their encoding through Protocol. All methods are called on the
// node's thread.
#ifndef LOCKSTEP_SERVER_COMMON_REQUEST_ROUTER_H_
#define LOCKSTEP_SERVER_COMMON_REQUEST_ROUTER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "server/common/accepted_requests.h"
#include "server/common/command_tag.h"
#include "server/common/patience.h"
#include "server/common/peer_calls.h"
#include "server/common/request_error.h"
#include "server/common/side_channel.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class RequestRouter {
 public:
  // A CallDone receives the result of an RPC. `response` is valid only until the callback returns.
  using CallDone = std::function<void(const RpcStatus& status, std::string_view response)>;
  // Runs the RPC method that `request` names on this node. The router uses it if this node is the leader.
  // A method takes effect through at most one command, in the current term, which repeats the tag of the request's
  // body. It ends with kLeaderChanged to be run again by the next leader.
  using LocalCall = std::function<void(const LeaderRequest& request, CallDone done)>;
  using Done = std::function<void(const RpcStatus& status, const runtime::SharedBytes& reply)>;

  // ReplyRoute says where the reply to a command travels: from this node's state machine to a local client (kLocal),
  // from the leader to this node (kFromLeader), or from this node to the follower that forwarded it (kToFollower).
  enum class ReplyRoute : uint8_t { kLocal, kFromLeader, kToFollower };

  class Protocol {
   public:
    virtual ~Protocol() = default;
    // Returns the log entry for a command, which ends with its body. It is called on the leader for each attempt.
    virtual runtime::SharedBytes EncodeCommand(const LeaderRequest& request) = 0;
    // Checks the reply to a command of `kind` against the memory limit for replies. Returns the reply if it fits,
    // and otherwise an error to send instead. `bytes_max` is the request's reply_bytes_max.
    virtual LeaderReply AdmitReply(uint32_t kind, runtime::SharedBytes reply, ReplyRoute route, uint64_t bytes_max) = 0;
    // Returns true if the commands of `kind` have LeaderRequest::keeps_order.
    virtual bool KeepsOrder(uint32_t kind) const = 0;
    // Returns an error reply if the leader must reject a forwarded command of `kind`, and nullopt otherwise.
    virtual std::optional<LeaderReply> RefuseForwarded(uint32_t kind) = 0;
    // Runs an RPC method that another node has forwarded to this one, under the rules of LocalCall.
    virtual void CallForwarded(const LeaderRequest& request, CallDone done) = 0;
    // Completes `method` on this node, because its leader was replaced after the method's command gave `reply`.
    virtual void FinishCall(std::string_view method, const runtime::SharedBytes& reply, CallDone done) = 0;
  };

  struct Options {
    // A request fails after this long without progress (patience.h).
    int64_t timeout_micros = 0;
    Pieces::Limits limits = {Pieces::kPieceBytes, Pieces::kUnfinishedBytesMax};
    size_t batch_max = 1000;  // One event loop iteration retries or fails at most this many requests.
    RequestErrorStatus status_of = nullptr;
  };

  // The clock, the scheduler and the protocol must outlive the router.
  RequestRouter(runtime::Clock& clock, runtime::Scheduler& scheduler, Protocol& protocol, const Options& options);

  // Connects the router to its node. Requests are queued until then. `start` is a random number that is drawn each time
  // the process starts, so that replies to requests from before a restart are ignored.
  void Attach(runtime::Consensus& consensus, SideChannel& channel, uint64_t start);

  // Proposes a command, or calls an RPC method on the leader. If this node is the leader, `local` runs the method.
  // `done` is called exactly once, and never before Route returns. The request is not retried once `caller` has ended.
  // That may be null, and must otherwise live as long as `done`.
  void Route(LeaderRequest request, LocalCall local, Done done, const RpcControl* caller = nullptr);

  // The caller invokes this whenever the node's role or leader may have changed.
  void OnRoleChanged(const State& state);
  void ReceiveFromPeer(NodeId source, std::string_view bytes) { peers_.Receive(source, bytes); }

  // Returns false if no client can be waiting for this node's reply to a log entry of `term` that has `tag`. Only the
  // nodes that proposed or forwarded an entry need a reply.
  bool MayAwait(Term term, const std::optional<CommandTag>& tag) const {
    return (proposals_ > 0 && term >= first_proposal_term_) || Awaits(tag);
  }
  // Returns true if `tag` belongs to a command that this node has forwarded, and whose result it lacks.
  bool Awaits(const std::optional<CommandTag>& tag) const {
    return tag.has_value() && tag->origin == origin_ && attempts_.contains(tag->attempt);
  }

  // The caller reports what this node applies through the next three methods, in the order of the log. They may be
  // called from within the driver.
  //
  // Takes this node's own reply to a command for which Awaits(tag) holds.
  void OnOwnApplied(const CommandTag& tag, runtime::SharedBytes reply);
  // Reports any command of `term`, after OnOwnApplied.
  void OnApplied(Term term);
  // Reports that a snapshot has replaced the state.
  void OnRestored();

  size_t open() const { return open_.size(); }
  uint64_t failed() const { return failed_; }

 private:
  // An Open holds one unfinished request, which is running on this node, forwarded to a peer, or waiting for a leader.
  struct Open {
    LeaderRequest request;
    LocalCall local;
    Done done;
    const RpcControl* caller;
    bool waits = false;
    Patience patience = {};
    uint64_t attempt = 0;  // Identifies the last forwarded attempt.
    int withdrawals = 0;   // Counts the attempts that this node has tried to withdraw.
  };
  // An Attempt is a forwarded request whose outcome this node does not know yet.
  struct Attempt {
    uint64_t request = 0;
    NodeId leader;
    Term term = 0;
    bool is_bound = false;     // Only the leader of `term` can carry it out.
    bool may_be_done = false;  // It may have taken effect without this node seeing its tag.
    bool is_withdrawn = false;
    uint64_t losses = 0;            // The link had counted this many losses at the last message about the attempt.
    int64_t withdrawal_micros = 0;  // The attempt is not withdrawn before this time.
    std::optional<runtime::SharedBytes> reply = std::nullopt;  // Holds this node's reply to the command of a method.
  };

  bool leads() const { return consensus_ != nullptr && consensus_->state().role == Role::kLeader; }
  runtime::Headway headway() const { return consensus_ != nullptr ? consensus_->headway() : runtime::Headway(); }
  bool LeadsIn(Term term) const { return leads() && consensus_->state().current_term == term; }
  bool Is(const RpcStatus& status, RequestError error) const {
    return !status.ok() && status == options_.status_of(error);
  }
  void Try(uint64_t id);
  // Proposes the command in `request` and increments `proposals_`, which `done` must decrement.
  absl::StatusOr<RequestId> Propose(const LeaderRequest& request, runtime::AnswerDone done);
  void OnAnswer(uint64_t id, runtime::Answer answer);
  void End(uint64_t id, const RpcStatus& status, const runtime::SharedBytes& reply);
  void Fail(uint64_t id, RequestError error) { End(id, options_.status_of(error), {}); }
  void FailLater(uint64_t id, RequestError error);
  void Wait(uint64_t id, Open& open);
  void RetryWaiting();
  void Retry(uint64_t id);
  void ForEach(std::vector<uint64_t> ids, void (RequestRouter::*work)(uint64_t));

  // Returns the monotonic time without the periods in which this process stood still while requests were open.
  int64_t RunningMicros();
  int64_t tick_micros() const;
  void SetTick();
  void OnTick();

  void Forward(uint64_t id, Open& open);
  void OnPeerAnswered(NodeId source, uint64_t number, const LeaderReply& reply);
  // Retries, finishes or fails an attempt of a term whose entries are all applied.
  void Settle(uint64_t number);
  // Withdraws the attempts that the link to the leader may have lost.
  void WithdrawLost(int64_t now_micros);

  // These handle the requests that other nodes have forwarded (request_router_serving.cc).
  void Serve(const LeaderRequest& request, const PeerCalls::Source& source);
  // Returns the error for a request that `peer` has sent or answered without a term. That shows release 0.3.0,
  // whose hello is the same as that of release 0.4.0.
  static RpcStatus RefusalOfRelease(NodeId peer);
  void Reply(const PeerCalls::Source& source, const LeaderReply& reply);
  void OnWithdrawal(const PeerCalls::Source& source);

  runtime::Clock& clock_;
  runtime::Scheduler& scheduler_;
  Protocol& protocol_;
  const Options options_;
  runtime::Consensus* consensus_ = nullptr;
  const SideChannel* channel_ = nullptr;
  PeerCalls peers_;

  uint64_t last_id_ = 0;
  std::map<uint64_t, Open> open_;
  // Holds each request's deadline in RunningMicros, and its id. The deadlines ascend, since all have the same timeout.
  std::deque<std::pair<int64_t, uint64_t>> deadlines_;
  std::vector<uint64_t> waiting_;
  uint64_t failed_ = 0;
  size_t proposals_ = 0;          // Counts the proposals that this node's Raft driver has not answered yet.
  Term first_proposal_term_ = 0;  // All unanswered proposals were made in this term or a later one.

  uint64_t origin_ = 0;  // This node's tags have this origin.
  uint64_t last_attempt_ = 0;
  std::map<uint64_t, Attempt> attempts_;  // The terms ascend with the keys.
  Term applied_term_ = 0;
  AcceptedRequests accepted_;

  int64_t tick_due_micros_ = 0;
  int64_t paused_micros_ = 0;
  runtime::Timer tick_;
  runtime::Timer retry_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_REQUEST_ROUTER_H_
