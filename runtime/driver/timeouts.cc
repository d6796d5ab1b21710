#include "runtime/driver/timeouts.h"

#include <algorithm>
#include <variant>

#include "core/peer_quorum.h"
#include "core/progress.h"
#include "runtime/driver/append_queue.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kPollsPerTimeout = 16;
// Within this fraction of a timeout, the other followers have the evidence of a crash too.
constexpr int64_t kHastyTimeoutsPerTimeout = 8;

bool GrantsVote(const effect::Send& send) {
  const auto* const reply = std::get_if<RequestVoteReply>(&send.message.body);
  return reply != nullptr && reply->granted;
}

bool IsFromTransferTarget(const Event& event) {
  const auto* const receive = std::get_if<input::Receive>(&event);
  const auto* const request = receive != nullptr ? std::get_if<RequestVote>(&receive->message.body) : nullptr;
  return request != nullptr && request->leader_transfer;
}

// Returns true if an early timeout breaks no promise and disturbs no leader. A node in term 0 has heard no leader yet.
bool MayTimeOutEarly(const State& state, bool is_released) {
  const Options& options = state.options;
  const bool is_bound = options.lease_micros > 0 && state.current_term > 0 && !is_released;
  return options.pre_vote && options.check_quorum && !is_bound;
}

// Returns true if the peer's own disk has kept it from getting any further than the leader's.
bool IsAsSlowAsLeader(const Progress& progress, const State& leader) {
  return progress.match_index < leader.log.last_index() && progress.match_index <= leader.storage.durable_index &&
         !AwaitsDisk(progress);
}

}  // namespace

bool LeadsWithoutAnswers(const State& state) {
  const auto is_active = [](const Peer& peer) { return peer.progress.recently_active; };
  return state.role == Role::kLeader && !FormQuorum(state, /*with_leader=*/true, is_active);
}

bool ShowsResignation(const Event& event, const State& state) {
  const auto* const receive = std::get_if<input::Receive>(&event);
  if (receive == nullptr || receive->message.source != state.leader || receive->message.term != state.current_term) {
    return false;
  }
  const auto* const request = std::get_if<RequestVote>(&receive->message.body);
  const auto* const reply = std::get_if<RequestVoteReply>(&receive->message.body);
  return (request != nullptr && request->pre_vote) || (reply != nullptr && reply->pre_vote && reply->granted);
}

Timeouts::Timeouts(int64_t election_timeout_micros, int64_t first_election_micros, const Latencies& latencies,
                   const PeerActivity& activity)
    : floor_micros_(election_timeout_micros),
      latencies_(latencies),
      activity_(activity),
      silence_(election_timeout_micros) {
  if (first_election_micros < floor_micros_) haste_ = {first_election_micros, 2 * floor_micros_};
}

void Timeouts::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  silence_.OnStep(input, state);
  for (const Effect& effect : effects) {
    if (const auto* const timer = std::get_if<effect::SetTimer>(&effect)) {
      if (timer->timer == effect::Timer::kQuorumCheck) {
        check_set_micros_ = input.now.micros;
        is_first_check_ = !std::holds_alternative<input::QuorumCheckTimeout>(input.event);
      }
      if (timer->timer == effect::Timer::kElection) part_ = Part::kNone;
      if (timer->timer != effect::Timer::kHeartbeat && state.leader != kNoNode) haste_ = {};
    } else if (const auto* const send = std::get_if<effect::Send>(&effect); send != nullptr && GrantsVote(*send)) {
      part_ = IsFromTransferTarget(input.event) ? Part::kInTransfer : Part::kInElection;
    }
  }
  if (state.role == Role::kCandidate) part_ = state.candidacy.leader_transfer ? Part::kInTransfer : Part::kInElection;
}

bool Timeouts::IsInHaste(const State& state) const {
  return haste_.left_micros > 0 && MayTimeOutEarly(state, haste_.is_released);
}

int64_t Timeouts::ElectionTimeoutOf(const State& state) const {
  if (part_ != Part::kNone && state.leader == kNoNode) {
    // An election takes two writes in a row: the candidate's vote, and then a voter's.
    const int64_t estimate =
        std::max({latencies_.quorum().micros(), 2 * latencies_.write_micros(), silence_.worst_micros()});
    // A target gets one attempt, on links that only the leader has timed.
    return std::max(WaitFor(estimate, floor_micros_), part_ == Part::kInTransfer ? UntimedWait(floor_micros_) : 0);
  }
  // The core would take a write that outlasts the timer for a stalled disk.
  const bool hurries = IsInHaste(state) && !state.storage.waiting;
  return hurries ? haste_.timeout_micros : timeout_micros();
}

int64_t Timeouts::BeginElectionTimer(int64_t drawn_micros, const State& state) {
  drawn_micros_ = drawn_micros;
  waited_micros_ = 0;
  return ElectionDelay(state);
}

int64_t Timeouts::ElectionDelay(const State& state) {
  // The random part of the timer is scaled too, or else slow candidates would split the vote.
  const auto scaled = [this](int64_t timeout) {
    const double scale = static_cast<double>(timeout) / static_cast<double>(floor_micros_);
    return std::max<int64_t>(1, static_cast<int64_t>(static_cast<double>(drawn_micros_) * scale));
  };
  // A delay is short, so that a newer measurement, or the end of a write, takes effect soon.
  const int64_t delay_max = IsInHaste(state) ? scaled(haste_.timeout_micros) : drawn_micros_;
  const int64_t delay = std::clamp<int64_t>(scaled(ElectionTimeoutOf(state)) - waited_micros_, 0, delay_max);
  waited_micros_ += delay;
  haste_.left_micros = std::max<int64_t>(0, haste_.left_micros - delay);
  return delay;
}

bool Timeouts::Hasten(const State& state, bool is_released) {
  if (haste_.timeout_micros != 0 || !MayTimeOutEarly(state, is_released)) return false;
  haste_ = {floor_micros_ / kHastyTimeoutsPerTimeout, 2 * floor_micros_, is_released};
  return true;
}

int64_t Timeouts::HeartbeatDelay(int64_t now_micros, const State& leader) const {
  const LeaderState& leading = leader.leading;
  if (leader.role != Role::kLeader || leader.options.lease_micros == 0 || leading.confirmed_round == leading.round) {
    return 0;
  }
  const int64_t left = leading.round_began_micros + floor_micros_ / 2 - now_micros;
  const auto responds = [&](const Peer& peer) { return activity_.HasRespondedWithin(peer.id, floor_micros_); };
  if (left <= 0 || !FormQuorum(leader, /*with_leader=*/true, responds)) return 0;
  return std::min(left, floor_micros_ / kPollsPerTimeout + 1);
}

bool Timeouts::PostponesQuorumCheck(int64_t now_micros, const State& leader, bool awaits_target,
                                    const AppendQueue* unsent) const {
  if (leader.role != Role::kLeader) return false;
  const int64_t elapsed = now_micros - check_set_micros_;
  if (timeout_micros() > floor_micros_ && elapsed < timeout_micros()) return true;
  // Those who have elected this node may be unable to store entries, and a slower voter must then take their place.
  const QuorumTime& quorum = latencies_.quorum();
  const int64_t wait = WaitFor(std::max(quorum.micros(), quorum.slowest_vote_micros()), floor_micros_);
  const bool is_early = wait > floor_micros_ && elapsed < wait;
  // A new leader's first heartbeats may still be on their way.
  if (is_early && is_first_check_) return true;
  awaits_target = awaits_target && leader.transfer.has_value();
  const bool cuts_transfer_short = awaits_target && leader.transfer->aged;
  if (!is_early && !cuts_transfer_short && !leader.storage.waiting) return false;
  const auto responds = [&](const Peer& peer) {
    // A target is silent while it stores its own vote.
    if (awaits_target && leader.transfer->timeout_now_sent && peer.id == leader.transfer->target) return true;
    return activity_.HasRespondedWithin(peer.id, timeout_micros());
  };
  if (!FormQuorum(leader, /*with_leader=*/true, responds)) return false;
  if (is_early || cuts_transfer_short) return true;
  // A write that begins a log segment takes several syncs, and would on every disk that is as slow as this one.
  if (elapsed < kEstimateGrowthMax * std::min(latencies_.write_micros(), quorum.micros())) return true;
  // The leader's disk has completed no write since the last check. The core then hands over if the other voters can
  // form a quorum. A peer that does not respond may be healthy, and reachable by another leader.
  const auto may_do_better = [&](const Peer& peer) {
    const bool awaits_read = unsent != nullptr && unsent->has_waiting(peer.id);
    return !responds(peer) || awaits_read || !IsAsSlowAsLeader(peer.progress, leader);
  };
  return FormQuorum(leader, /*with_leader=*/false, [](const Peer&) { return true; }) &&
         !FormQuorum(leader, /*with_leader=*/false, may_do_better);
}

int64_t Timeouts::StepDownDelay(const State& leader) const {
  if (!LeadsWithoutAnswers(leader)) return 0;
  const int64_t delay = floor_micros_ / kPollsPerTimeout;
  const auto may_answer = [&](const Peer& peer) {
    return activity_.HasRespondedWithin(peer.id, 2 * floor_micros_ - delay);
  };
  return FormQuorum(leader, /*with_leader=*/true, may_answer) ? delay : 0;
}

}  // namespace lockstep::runtime
