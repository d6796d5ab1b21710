// RequestRouter brings requests to the leader from whichever node receives them.
//
//     service --> RequestRouter --> this node's log, if it leads
//                       `---------> the leader's RequestRouter, over the side channel (peer_calls.h)
//
// A request that certainly had no effect is retried until its deadline. One that may have had an effect ends with an
// error that says so. Commands are opaque here; a client protocol supplies their encoding through Protocol. All methods
// are called on the node's thread.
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
#include "server/common/patience.h"
#include "server/common/peer_calls.h"
#include "server/common/request_error.h"
#include "server/common/side_channel.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

class RequestRouter {
 public:
  // A CallDone receives the result of an RPC. `response` is valid only until the callback returns.
  using CallDone = std::function<void(const RpcStatus& status, std::string_view response)>;
  // Runs the RPC method that `request` names on this node. The router uses it if this node is the leader.
  using LocalCall = std::function<void(const LeaderRequest& request, CallDone done)>;
  using Done = std::function<void(const RpcStatus& status, const SharedBytes& reply)>;

  // ReplyRoute says where the reply to a command travels: from this node's state machine to a local client (kLocal),
  // from the leader to this node (kFromLeader), or from this node to the follower that forwarded it (kToFollower).
  enum class ReplyRoute : uint8_t { kLocal, kFromLeader, kToFollower };

  class Protocol {
   public:
    virtual ~Protocol() = default;
    // Returns the log entry for a command. It is called on the leader, once for each attempt.
    virtual SharedBytes EncodeCommand(const LeaderRequest& request) = 0;
    // Checks the reply to a command of `kind` against the memory limit for replies. Returns the reply if it fits,
    // and otherwise an error to send instead. `bytes_max` is the request's reply_bytes_max.
    virtual LeaderReply AdmitReply(uint32_t kind, SharedBytes reply, ReplyRoute route, uint64_t bytes_max) = 0;
    // Returns an error reply if the leader must reject a forwarded command of `kind`, and nullopt otherwise.
    virtual std::optional<LeaderReply> RefuseForwarded(uint32_t kind) = 0;
    // Runs an RPC method that another node has forwarded to this one.
    virtual void CallForwarded(const LeaderRequest& request, CallDone done) = 0;
  };

  struct Options {
    // A request fails after this long without progress (patience.h).
    int64_t timeout_micros = 0;
    Pieces::Limits limits = {Pieces::kPieceBytes, Pieces::kUnfinishedBytesMax};
    size_t batch_max = 1000;  // One event loop iteration retries or fails at most this many requests.
    RequestErrorStatus status_of = nullptr;
  };

  // The clock, the scheduler and the protocol must outlive the router.
  RequestRouter(Clock& clock, Scheduler& scheduler, Protocol& protocol, const Options& options);

  // Connects the router to its node. Requests are queued until then. `start` is a random number that is drawn each time
  // the process starts, so that replies to requests from before a restart are ignored.
  void Attach(Consensus& consensus, SideChannel& channel, uint64_t start);

  // Proposes a command, or calls an RPC method on the leader. If this node is the leader, `local` runs the method.
  // `done` is called exactly once, and never before Route returns. The request is not retried once `caller` has ended.
  // That may be null, and must otherwise live as long as `done`.
  void Route(LeaderRequest request, LocalCall local, Done done, const RpcControl* caller = nullptr);

  // The caller invokes this whenever the node's role or leader may have changed.
  void OnRoleChanged(const State& state);
  void ReceiveFromPeer(NodeId source, std::string_view bytes) { peers_.Receive(source, bytes); }

  // Returns false if no client can be waiting for this node's reply to a log entry of `term`. Only the node that
  // proposed an entry replies to it, so the result is false on followers and while a restarted node replays its log.
  bool MayAwait(Term term) const { return proposals_ > 0 && term >= first_proposal_term_; }

  size_t open() const { return open_.size(); }
  uint64_t failed() const { return failed_; }

 private:
  // An Open holds one unfinished request, which is running on this node, forwarded to a peer, or waiting for a leader.
  struct Open {
    LeaderRequest request;
    LocalCall local;
    Done done;
    const RpcControl* caller;
    NodeId sent_to;  // Names the peer that the request was forwarded to, or is kNoNode.
    bool waits = false;
    Patience patience = {};
    int64_t sent_micros = 0;
    uint64_t losses = 0;  // The link to `sent_to` had counted this many losses at `sent_micros`.
  };

  bool leads() const { return consensus_ != nullptr && consensus_->state().role == Role::kLeader; }
  Headway headway() const { return consensus_ != nullptr ? consensus_->headway() : Headway(); }
  void Try(uint64_t id);
  // Proposes the command in `request` and increments `proposals_`, which `done` must decrement.
  absl::StatusOr<RequestId> Propose(const LeaderRequest& request, AnswerDone done);
  void OnAnswer(uint64_t id, Answer answer);
  void End(uint64_t id, const RpcStatus& status, const SharedBytes& reply);
  void Fail(uint64_t id, RequestError error) { End(id, options_.status_of(error), {}); }
  void Wait(uint64_t id, Open& open);
  void RetryWaiting();
  void SetTimeout();
  void OnTimeout();
  void Retry(uint64_t id);
  // Waits for the replies of a leader that was replaced at `since_micros`, when this node's log ended at `last`.
  // This node has spent `applying_micros` on those entries so far.
  void AwaitFormerLeader(Index last, int64_t since_micros, int64_t applying_micros);
  // Fails the requests that were forwarded to a former leader. If `is_patient`, it spares those that may get a reply.
  // Returns true if it has spared any.
  bool LoseForwarded(bool is_patient);
  void Lose(uint64_t id);
  void ForEach(std::vector<uint64_t> ids, void (RequestRouter::*work)(uint64_t));
  // Handles a request that another node has forwarded.
  void Serve(const LeaderRequest& request, const PeerCalls::Source& source);
  void OnPeerAnswered(NodeId source, uint64_t id, const LeaderReply& reply);

  Clock& clock_;
  Scheduler& scheduler_;
  Protocol& protocol_;
  const Options options_;
  Consensus* consensus_ = nullptr;
  const SideChannel* channel_ = nullptr;
  PeerCalls peers_;

  uint64_t last_id_ = 0;
  std::map<uint64_t, Open> open_;
  // Holds each request's deadline and id. The deadlines ascend, since all requests have the same timeout.
  std::deque<std::pair<int64_t, uint64_t>> deadlines_;
  std::vector<uint64_t> waiting_;
  uint64_t failed_ = 0;
  size_t proposals_ = 0;          // Counts the proposals that this node's Raft driver has not answered yet.
  Term first_proposal_term_ = 0;  // All unanswered proposals were made in this term or a later one.
  NodeId leader_;                 // Identifies the last known leader.
  int64_t forward_micros_ = 0;    // The last forwarded command took this long to succeed.

  Timer timeout_;
  Timer retry_;
  Timer handover_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_COMMON_REQUEST_ROUTER_H_
