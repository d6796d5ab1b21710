#include "server/common/request_router.h"

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr int64_t kRetryMicros = 20'000;
// A replaced leader that stays connected has at least this fraction of the timeout to reply, because its disk may just
// have slowed down. If that disk hangs instead, the rest of the timeout is left for the client's next attempt.
constexpr int64_t kHandoverDivisor = 3;

}  // namespace

RequestRouter::RequestRouter(Clock& clock, Scheduler& scheduler, Protocol& protocol, const Options& options)
    : clock_(clock),
      scheduler_(scheduler),
      protocol_(protocol),
      options_(options),
      peers_(clock, scheduler, options.timeout_micros,
             {.on_request = [this](const LeaderRequest& request,
                                   const PeerCalls::Source& source) { Serve(request, source); },
              .on_reply = [this](NodeId source, uint64_t id,
                                 const LeaderReply& reply) { OnPeerAnswered(source, id, reply); }},
             options.limits),
      timeout_(scheduler),
      retry_(scheduler),
      handover_(scheduler) {}

void RequestRouter::Attach(Consensus& consensus, SideChannel& channel, uint64_t start) {
  consensus_ = &consensus;
  channel_ = &channel;
  peers_.Attach(channel, start);
}

void RequestRouter::Route(LeaderRequest request, LocalCall local, Done done, const RpcControl* caller) {
  const uint64_t id = ++last_id_;
  const int64_t now = clock_.ReadMonotonic().micros;
  open_.emplace(id, Open{std::move(request), std::move(local), std::move(done), caller, kNoNode,
                         /*waits=*/false, Patience(now, headway())});
  deadlines_.emplace_back(now + options_.timeout_micros, id);
  if (!timeout_.is_set()) SetTimeout();
  Try(id);
}

void RequestRouter::Try(uint64_t id) {
  Open& open = open_.at(id);
  if (consensus_ == nullptr) return Wait(id, open);
  const LeaderRequest& request = open.request;
  if (!leads()) {
    const NodeId leader = consensus_->state().leader;
    if (leader == kNoNode) return Wait(id, open);
    open.sent_to = leader;
    open.sent_micros = clock_.ReadMonotonic().micros;
    open.losses = channel_->CountLosses(leader);
    return peers_.SendRequest(leader, id, request);
  }
  // Call the RPC method in a later task, because Route must never call `done` before it returns.
  if (!request.method.empty()) {
    scheduler_.RunAfter(0, [this, id, request, local = open.local] {
      local(request, [this, id](const RpcStatus& status, std::string_view response) {
        End(id, status, SharedBytes(std::string(response)));
      });
    });
    return;
  }
  const auto proposed = Propose(request, [this, id](Answer answer) { OnAnswer(id, std::move(answer)); });
  if (proposed.ok()) return;
  if (absl::IsResourceExhausted(proposed.status())) return Wait(id, open_.at(id));
  scheduler_.RunAfter(0, [this, id, error = ErrorOf(proposed.status())] { Fail(id, error); });
}

absl::StatusOr<RequestId> RequestRouter::Propose(const LeaderRequest& request, AnswerDone done) {
  auto proposed = consensus_->Propose(protocol_.EncodeCommand(request), std::move(done));
  if (proposed.ok() && proposals_++ == 0) first_proposal_term_ = consensus_->state().current_term;
  return proposed;
}

void RequestRouter::OnAnswer(uint64_t id, Answer answer) {
  --proposals_;
  const auto at = open_.find(id);
  if (at == open_.end()) return;
  if (answer.status.ok()) {
    const LeaderRequest& request = at->second.request;
    const LeaderReply reply = protocol_.AdmitReply(request.kind, SharedBytes(std::move(answer.reply)),
                                                   ReplyRoute::kLocal, request.reply_bytes_max);
    return End(id, reply.status, reply.body);
  }
  if (MayRetry(answer)) return Wait(id, at->second);
  Fail(id, ErrorOf(answer));
}

void RequestRouter::End(uint64_t id, const RpcStatus& status, const SharedBytes& reply) {
  const auto node = open_.extract(id);
  if (node.empty()) return;
  if (!status.ok()) ++failed_;
  node.mapped().done(status, reply);
}

// ---- Waiting for a leader, and timeouts.

void RequestRouter::Wait(uint64_t id, Open& open) {
  open.sent_to = kNoNode;
  open.waits = true;
  waiting_.push_back(id);
  if (!retry_.is_set()) retry_.Set(kRetryMicros, [this] { RetryWaiting(); });
}

void RequestRouter::RetryWaiting() { ForEach(std::exchange(waiting_, {}), &RequestRouter::Retry); }

void RequestRouter::Retry(uint64_t id) {
  const auto at = open_.find(id);
  if (at == open_.end() || !at->second.waits) return;
  if (at->second.caller != nullptr && at->second.caller->ended()) return Fail(id, RequestError::kNoLeader);
  at->second.waits = false;
  at->second.patience.Reroute(headway());
  Try(id);
}

// Calls `work` for each of `ids`, at most Options::batch_max times in one event loop iteration.
void RequestRouter::ForEach(std::vector<uint64_t> ids, void (RequestRouter::*work)(uint64_t)) {
  const size_t now = std::min(ids.size(), options_.batch_max);
  for (size_t i = 0; i < now; ++i) (this->*work)(ids[i]);
  if (now == ids.size()) return;
  ids.erase(ids.begin(), ids.begin() + static_cast<ptrdiff_t>(now));
  scheduler_.RunAfter(0, [this, work, ids = std::move(ids)]() mutable { ForEach(std::move(ids), work); });
}

void RequestRouter::SetTimeout() {
  while (!deadlines_.empty() && !open_.contains(deadlines_.front().second)) deadlines_.pop_front();
  if (deadlines_.empty()) return;
  const int64_t delay = deadlines_.front().first - clock_.ReadMonotonic().micros;
  timeout_.Set(delay > 0 ? delay : 0, [this] { OnTimeout(); });
}

void RequestRouter::OnTimeout() {
  const int64_t now = clock_.ReadMonotonic().micros;
  for (size_t i = 0; i < options_.batch_max && !deadlines_.empty() && deadlines_.front().first <= now; ++i) {
    const uint64_t id = deadlines_.front().second;
    deadlines_.pop_front();
    const auto at = open_.find(id);
    if (at == open_.end()) continue;
    Open& open = at->second;
    const bool is_awaited = open.caller == nullptr || !open.caller->ended();
    if (is_awaited && open.patience.Extends(now, headway())) {
      deadlines_.emplace_back(now + options_.timeout_micros, id);
      continue;
    }
    // Report kNoLeader if the request was still waiting for a leader, because it has then certainly had no effect.
    Fail(id, open.waits ? RequestError::kNoLeader : RequestError::kTimeout);
  }
  SetTimeout();
}

// ---- Requests and replies between nodes.

void RequestRouter::OnRoleChanged(const State& state) {
  if (state.leader == kNoNode) return;
  if (std::exchange(leader_, state.leader) != state.leader) {
    AwaitFormerLeader(state.log.last_index(), clock_.ReadMonotonic().micros, /*applying_micros=*/0);
  }
  RetryWaiting();
}

// A leader that has handed over still replies: about as fast as before, or as this node applies the same entries.
void RequestRouter::AwaitFormerLeader(Index last, int64_t since_micros, int64_t applying_micros) {
  if (consensus_ == nullptr) return;
  const int64_t elapsed = clock_.ReadMonotonic().micros - since_micros;
  const State& state = consensus_->state();
  if (state.applied_index < std::min(last, state.log.last_index())) applying_micros = elapsed;
  const int64_t expected = Patience::kLatenciesPerRequest * std::max(forward_micros_, applying_micros);
  if (!LoseForwarded(/*is_patient=*/elapsed - applying_micros <
                     std::max(expected, options_.timeout_micros / kHandoverDivisor)))
    return;
  handover_.Set(kRetryMicros, [=, this] { AwaitFormerLeader(last, since_micros, applying_micros); });
}

bool RequestRouter::LoseForwarded(bool is_patient) {
  bool has_spared = false;
  std::vector<uint64_t> lost;
  for (const auto& [id, open] : open_) {
    if (open.sent_to == kNoNode || open.sent_to == leader_) continue;
    // Methods need a leader, and ordered commands would hold up those that follow them to the new one.
    const bool may_wait = open.request.method.empty() && !open.request.keeps_order;
    if (is_patient && may_wait && channel_->VersionOf(open.sent_to).has_value() &&
        channel_->CountLosses(open.sent_to) == open.losses) {
      has_spared = true;
    } else {
      lost.push_back(id);
    }
  }
  ForEach(std::move(lost), &RequestRouter::Lose);
  return has_spared;
}

void RequestRouter::Lose(uint64_t id) { Fail(id, RequestError::kLeaderFailed); }

void RequestRouter::OnPeerAnswered(NodeId source, uint64_t id, const LeaderReply& reply) {
  const auto at = open_.find(id);
  if (at == open_.end() || at->second.sent_to != source) return;
  if (reply.not_leader) return Wait(id, at->second);
  const LeaderRequest& request = at->second.request;
  if (!reply.status.ok() || !request.method.empty()) return End(id, reply.status, reply.body);
  forward_micros_ = std::max<int64_t>(0, clock_.ReadMonotonic().micros - at->second.sent_micros);
  const LeaderReply admitted =
      protocol_.AdmitReply(request.kind, reply.body, ReplyRoute::kFromLeader, request.reply_bytes_max);
  End(id, admitted.status, admitted.body);
}

void RequestRouter::Serve(const LeaderRequest& request, const PeerCalls::Source& source) {
  if (!leads()) return peers_.Reply(source, {.not_leader = true, .status = {}, .body = {}});
  if (!request.method.empty()) {
    return protocol_.CallForwarded(request, [this, source](const RpcStatus& status, std::string_view response) {
      peers_.Reply(source, {.status = status, .body = SharedBytes(std::string(response))});
    });
  }
  if (const auto refusal = protocol_.RefuseForwarded(request.kind)) return peers_.Reply(source, *refusal);
  const auto proposed = Propose(request, [this, source, kind = request.kind,
                                          bytes_max = request.reply_bytes_max](Answer answer) {
    --proposals_;
    if (answer.status.ok()) {
      return peers_.Reply(
          source, protocol_.AdmitReply(kind, SharedBytes(std::move(answer.reply)), ReplyRoute::kToFollower, bytes_max));
    }
    peers_.Reply(source, {.not_leader = MayRetry(answer), .status = options_.status_of(ErrorOf(answer)), .body = {}});
  });
  if (proposed.ok()) return;
  peers_.Reply(source, {.not_leader = absl::IsResourceExhausted(proposed.status()),
                        .status = options_.status_of(ErrorOf(proposed.status())),
                        .body = {}});
}

}  // namespace lockstep::runtime
