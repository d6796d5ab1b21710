#include "server/common/request_router.h"

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep::server {
namespace {

constexpr int64_t kRetryMicros = 20'000;
// While requests are open, the router looks for losses and pauses this often in each timeout.
constexpr int64_t kTicksPerTimeout = 64;
// A tick that is late by this many ticks shows that the process has stood still.
constexpr int64_t kTicksOfPause = 8;
// Each withdrawal doubles the time that the request's next attempt gets to cross a congested link, this often at most.
constexpr int kDoublingsMax = 5;

}  // namespace

RequestRouter::RequestRouter(runtime::Clock& clock, runtime::Scheduler& scheduler, Protocol& protocol,
                             const Options& options)
    : clock_(clock),
      scheduler_(scheduler),
      protocol_(protocol),
      options_(options),
      peers_(clock, scheduler, options.timeout_micros,
             {.on_request = [this](const LeaderRequest& request,
                                   const PeerCalls::Source& source) { Serve(request, source); },
              .on_reply = [this](NodeId source, uint64_t id,
                                 const LeaderReply& reply) { OnPeerAnswered(source, id, reply); },
              .on_withdrawal = [this](const PeerCalls::Source& source) { OnWithdrawal(source); }},
             options.limits),
      tick_(scheduler),
      retry_(scheduler) {}

void RequestRouter::Attach(runtime::Consensus& consensus, SideChannel& channel, uint64_t start) {
  consensus_ = &consensus;
  channel_ = &channel;
  peers_.Attach(channel, start);
  origin_ = (start ^ uint64_t{consensus.state().id.number} << 32) & CommandTag::kNumberMax;
}

void RequestRouter::Route(LeaderRequest request, LocalCall local, Done done, const RpcControl* caller) {
  const uint64_t id = ++last_id_;
  const int64_t now = RunningMicros();
  // A client's bytes must not pass for the tag of another command.
  if (request.own_term == 0 && !request.keeps_order && CommandTag::Of(request.body).has_value()) {
    CommandTag().AppendTo(request.body);
  }
  open_.emplace(id, Open{std::move(request), std::move(local), std::move(done), caller,
                         /*waits=*/false, Patience(now, headway())});
  deadlines_.emplace_back(now + options_.timeout_micros, id);
  if (!tick_.is_set()) SetTick();
  Try(id);
}

void RequestRouter::Try(uint64_t id) {
  Open& open = open_.at(id);
  if (consensus_ == nullptr) return Wait(id, open);
  const LeaderRequest& request = open.request;
  if (request.own_term != 0 && !LeadsIn(request.own_term)) return FailLater(id, RequestError::kLeaderChanged);
  if (!leads()) return consensus_->state().leader == kNoNode ? Wait(id, open) : Forward(id, open);
  // Call the RPC method in a later task, because Route must never call `done` before it returns.
  if (!request.method.empty()) {
    scheduler_.RunAfter(0, [this, id, request, local = open.local] {
      local(request, [this, id](const RpcStatus& status, std::string_view response) {
        if (Is(status, RequestError::kLeaderChanged) && open_.contains(id)) return Wait(id, open_.at(id));
        End(id, status, runtime::SharedBytes(std::string(response)));
      });
    });
    return;
  }
  const auto proposed = Propose(request, [this, id](runtime::Answer answer) { OnAnswer(id, std::move(answer)); });
  if (proposed.ok()) return;
  if (absl::IsResourceExhausted(proposed.status())) return Wait(id, open_.at(id));
  FailLater(id, ErrorOf(proposed.status()));
}

absl::StatusOr<RequestId> RequestRouter::Propose(const LeaderRequest& request, runtime::AnswerDone done) {
  auto proposed = consensus_->Propose(protocol_.EncodeCommand(request), std::move(done));
  if (proposed.ok() && proposals_++ == 0) first_proposal_term_ = consensus_->state().current_term;
  return proposed;
}

void RequestRouter::OnAnswer(uint64_t id, runtime::Answer answer) {
  --proposals_;
  const auto at = open_.find(id);
  if (at == open_.end()) return;
  if (answer.status.ok()) {
    const LeaderRequest& request = at->second.request;
    const LeaderReply reply = protocol_.AdmitReply(request.kind, runtime::SharedBytes(std::move(answer.reply)),
                                                   ReplyRoute::kLocal, request.reply_bytes_max);
    return End(id, reply.status, reply.body);
  }
  if (MayRetry(answer)) return Wait(id, at->second);
  Fail(id, ErrorOf(answer));
}

void RequestRouter::End(uint64_t id, const RpcStatus& status, const runtime::SharedBytes& reply) {
  const auto node = open_.extract(id);
  if (node.empty()) return;
  attempts_.erase(node.mapped().attempt);
  if (!status.ok()) ++failed_;
  node.mapped().done(status, reply);
}

void RequestRouter::FailLater(uint64_t id, RequestError error) {
  scheduler_.RunAfter(0, [this, id, error] { Fail(id, error); });
}

// ---- Waiting for a leader, and timeouts.

void RequestRouter::Wait(uint64_t id, Open& open) {
  // What the leader knew may no longer hold after a wait, even in the same term, so it must decide again.
  if (open.request.own_term != 0) return FailLater(id, RequestError::kLeaderChanged);
  attempts_.erase(open.attempt);
  open.waits = true;
  waiting_.push_back(id);
  if (!retry_.is_set()) retry_.Set(kRetryMicros, [this] { RetryWaiting(); });
}

void RequestRouter::OnRoleChanged(const State& state) {
  if (state.leader != kNoNode) RetryWaiting();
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

// A node that wakes from a pause needs time to learn what has become of its requests.
int64_t RequestRouter::RunningMicros() {
  const int64_t now = clock_.ReadMonotonic().micros;
  if (!deadlines_.empty() && now - tick_due_micros_ > kTicksOfPause * tick_micros()) {
    paused_micros_ += now - std::exchange(tick_due_micros_, now);
  }
  return now - paused_micros_;
}

int64_t RequestRouter::tick_micros() const { return options_.timeout_micros / kTicksPerTimeout + 1; }

void RequestRouter::SetTick() {
  while (!deadlines_.empty() && !open_.contains(deadlines_.front().second)) deadlines_.pop_front();
  if (deadlines_.empty()) return;
  const int64_t now = clock_.ReadMonotonic().micros;
  const int64_t delay = std::clamp<int64_t>(deadlines_.front().first + paused_micros_ - now, 0, tick_micros());
  tick_due_micros_ = now + delay;
  tick_.Set(delay, [this] { OnTick(); });
}

void RequestRouter::OnTick() {
  const int64_t now = RunningMicros();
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
  WithdrawLost(now);
  SetTick();
}

// ---- Requests that this node forwards.

void RequestRouter::Forward(uint64_t id, Open& open) {
  const State& state = consensus_->state();
  const LeaderRequest& request = open.request;
  const bool is_bound = !request.keeps_order;
  open.attempt = ++last_attempt_;
  attempts_.emplace_hint(
      attempts_.end(), open.attempt,
      Attempt{.request = id,
              .leader = state.leader,
              .term = state.current_term,
              .is_bound = is_bound,
              .may_be_done = !is_bound,
              .losses = channel_->CountLosses(state.leader),
              .withdrawal_micros = RunningMicros() + (tick_micros() << std::min(open.withdrawals, kDoublingsMax))});
  std::optional<CommandTag> tag;
  if (is_bound) tag = CommandTag{origin_, open.attempt};
  peers_.SendRequest(state.leader, open.attempt, request, is_bound ? state.current_term : 0, tag);
}

void RequestRouter::OnPeerAnswered(NodeId source, uint64_t number, const LeaderReply& reply) {
  const auto at = attempts_.find(number);
  if (at == attempts_.end() || at->second.leader != source) return;
  const uint64_t id = at->second.request;
  Open& open = open_.at(id);
  if (reply.not_leader) return Wait(id, open);
  if (at->second.is_bound && !reply.is_bound) return End(id, RefusalOfRelease(source), {});
  const LeaderRequest& request = open.request;
  if (!reply.status.ok() || !request.method.empty()) return End(id, reply.status, reply.body);
  const LeaderReply admitted =
      protocol_.AdmitReply(request.kind, reply.body, ReplyRoute::kFromLeader, request.reply_bytes_max);
  End(id, admitted.status, admitted.body);
}

void RequestRouter::OnOwnApplied(const CommandTag& tag, runtime::SharedBytes reply) {
  Attempt& attempt = attempts_.at(tag.attempt);
  if (!open_.at(attempt.request).request.method.empty()) {
    attempt.reply = std::move(reply);
    return;
  }
  // The request leaves both tables at once, so that nothing else can end or retry it.
  Open open = std::move(open_.extract(attempt.request).mapped());
  attempts_.erase(tag.attempt);
  LeaderReply admitted =
      protocol_.AdmitReply(open.request.kind, std::move(reply), ReplyRoute::kLocal, open.request.reply_bytes_max);
  if (!admitted.status.ok()) ++failed_;
  scheduler_.RunAfter(
      0, [done = std::move(open.done), admitted = std::move(admitted)] { done(admitted.status, admitted.body); });
}

void RequestRouter::OnRestored() {
  for (auto& [number, attempt] : attempts_) attempt.may_be_done = true;
}

// The terms in a log never fall, so no entry of an earlier term can follow.
void RequestRouter::OnApplied(Term term) {
  if (std::exchange(applied_term_, term) == term) return;
  std::vector<uint64_t> over;
  for (auto at = attempts_.begin(); at != attempts_.end() && at->second.term < term; ++at) over.push_back(at->first);
  if (over.empty()) return;
  scheduler_.RunAfter(0, [this, over = std::move(over)]() mutable {
    ForEach(std::move(over), &RequestRouter::Settle);
    RetryWaiting();
  });
}

void RequestRouter::Settle(uint64_t number) {
  const auto at = attempts_.find(number);
  if (at == attempts_.end()) return;
  const uint64_t id = at->second.request;
  if (const std::optional<runtime::SharedBytes> reply = std::move(at->second.reply)) {
    attempts_.erase(at);
    return protocol_.FinishCall(std::string(open_.at(id).request.method), *reply,
                                [this, id](const RpcStatus& status, std::string_view response) {
                                  End(id, status, runtime::SharedBytes(std::string(response)));
                                });
  }
  if (at->second.may_be_done) return Fail(id, RequestError::kLeaderFailed);
  Wait(id, open_.at(id));
}

void RequestRouter::WithdrawLost(int64_t now_micros) {
  if (attempts_.empty() || consensus_->state().leader == kNoNode) return;
  const State& state = consensus_->state();
  const uint64_t losses = channel_->CountLosses(state.leader);
  size_t sent = 0;
  for (auto& [number, attempt] : attempts_) {
    if (!attempt.is_bound || attempt.term != state.current_term) continue;
    if (attempt.losses == losses || now_micros < attempt.withdrawal_micros) continue;
    attempt.losses = losses;
    // The withdrawal may be lost at once, and is then repeated at the next tick.
    attempt.withdrawal_micros = now_micros + 1;
    if (!std::exchange(attempt.is_withdrawn, true)) ++open_.at(attempt.request).withdrawals;
    peers_.SendWithdrawal(attempt.leader, number, attempt.term);
    if (++sent < options_.batch_max) continue;
    scheduler_.RunAfter(0, [this, now_micros] { WithdrawLost(now_micros); });
    return;
  }
}

}  // namespace lockstep::server
