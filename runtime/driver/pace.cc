#include "runtime/driver/pace.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "core/progress.h"

namespace lockstep::runtime {
namespace {

// A single pause of a disk or a process says little about the next operation, so an estimate grows at most by this
// factor with each measurement. It falls at once.
constexpr int64_t kEstimateGrowthMax = 4;
constexpr int64_t kHeartbeatPollsPerTimeout = 16;
constexpr size_t kCandidaciesMax = 32;
// A former leader's wait has a bound, because the others may be unable to win until it has sent them its log.
constexpr int64_t kSuccessionTimeoutsMax = 64;

bool GrantsVote(const effect::Send& send) {
  const auto* const reply = std::get_if<RequestVoteReply>(&send.message.body);
  return reply != nullptr && reply->granted;
}

bool IsFromTransferTarget(const Event& event) {
  const auto* const receive = std::get_if<input::Receive>(&event);
  const auto* const request = receive != nullptr ? std::get_if<RequestVote>(&receive->message.body) : nullptr;
  return request != nullptr && request->leader_transfer;
}

// Returns true if the core has accepted `event` as the start of a transfer.
bool BeginsTransfer(const Event& event, const State& state) {
  const auto* const request = std::get_if<input::TransferLeadership>(&event);
  return request != nullptr && state.transfer.has_value() && state.transfer->request_id == request->request_id;
}

// Returns true if `message` is from another candidate, or pre-candidate, of the same term, with a later log, or an
// equal log and a lower id.
bool IsBetterRival(const Message& message, const State& state) {
  const auto* const request = std::get_if<RequestVote>(&message.body);
  if (request == nullptr || state.role != (request->pre_vote ? Role::kPreCandidate : Role::kCandidate)) return false;
  return message.term == state.current_term && state.log.IsUpToDate(request->last_log) &&
         (request->last_log != state.last_log() || message.source < state.id);
}

// Returns true if the peers that satisfy `counts` form a quorum, together with the leader if `with_leader` is true.
template <typename Predicate>
bool FormQuorum(const State& leader, bool with_leader, const Predicate& counts) {
  const auto vote = [&](NodeId id) {
    const Peer* const peer = FindPeer(leader.leading.peers, id);
    return (id == leader.id ? with_leader : peer != nullptr && counts(*peer)) ? VoteResult::kWon : VoteResult::kLost;
  };
  return leader.configuration().QuorumVote(vote) == VoteResult::kWon;
}

// Returns true if the peer's own disk has kept it from getting any further than the leader's.
bool IsAsSlowAsLeader(const Progress& progress, const State& leader) {
  return progress.match_index < leader.log.last_index() && progress.match_index <= leader.storage.durable_index &&
         !AwaitsDisk(progress);
}

}  // namespace

void Pace::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  const int64_t now = input.now.micros;
  TakeEvent(now, input.event, state);
  NodeId target = kNoNode;
  for (const Effect& effect : effects) {
    if (const auto* const timer = std::get_if<effect::SetTimer>(&effect)) {
      if (timer->timer == effect::Timer::kQuorumCheck) quorum_check_set_micros_ = now;
      if (timer->timer != effect::Timer::kElection) continue;
      election_timer_set_micros_ = now;
      takes_part_ = yields_ = defers_ = elects_target_ = false;
    } else if (const auto* const send = std::get_if<effect::Send>(&effect)) {
      if (GrantsVote(*send)) {
        takes_part_ = true;
        elects_target_ = IsFromTransferTarget(input.event);
      }
      if (std::holds_alternative<TimeoutNow>(send->message.body)) target = send->message.dest;
    } else if (const auto* const vote = std::get_if<effect::SaveVote>(&effect)) {
      if (!write_.has_value()) write_ = {vote->write_id, now};
    } else if (const auto* const append = std::get_if<effect::AppendLog>(&effect)) {
      if (!write_.has_value()) write_ = {append->write_id, now};
    } else if (const auto* const changed = std::get_if<effect::RoleChanged>(&effect)) {
      TakeRole(now, *changed);
    }
  }
  if (apply_.has_value() && state.applied_index >= apply_->position) {
    apply_micros_ = last_apply_micros_ = now - apply_->since_micros;
    apply_.reset();
  }
  // Only a new entry is timed. An older one may be about to commit, and would pass for a sign of a fast quorum.
  const bool has_new_entry = std::exchange(last_index_, state.log.last_index()) < state.log.last_index();
  if (!apply_.has_value() && has_new_entry) apply_ = {state.log.last_index(), now};
  if (std::exchange(commit_index_, state.commit_index) < state.commit_index) {
    candidacies_.clear();
    slowest_vote_micros_ = 0;
  }
  if (state.role != Role::kLeader) return;
  if (commit_.has_value() && state.commit_index >= commit_->position) {
    Measure(quorum_micros_, now - commit_->since_micros);
    commit_.reset();
  }
  if (!commit_.has_value() && has_new_entry) commit_ = {state.log.last_index(), now};
  TimeFollowers(now, state, has_new_entry);
  if (target != kNoNode) {
    handed_over_micros_ = now;
    handed_over_round_ = state.leading.round;
  }
  if (BeginsTransfer(input.event, state)) target = state.transfer->target;
  if (target != kNoNode) target_due_micros_ = now + 2 * followers_[target].store_micros;
}

int64_t Pace::TargetLagMicrosMax() const { return 2 * floor_micros_ + std::max(4 * latency_micros(), UntimedMicros()); }

void Pace::TimeFollowers(int64_t now, const State& leader, bool has_new_entry) {
  for (const Peer& peer : leader.leading.peers) {
    Follower& follower = followers_[peer.id];
    if (follower.entry.has_value() && peer.progress.match_index >= follower.entry->position) {
      Measure(follower.store_micros, now - follower.entry->since_micros);
      follower.entry.reset();
    }
    if (!follower.entry.has_value() && has_new_entry) follower.entry = {leader.log.last_index(), now};
  }
  if (followers_.size() == leader.leading.peers.size()) return;
  std::erase_if(followers_, [&](const auto& each) { return FindPeer(leader.leading.peers, each.first) == nullptr; });
}

void Pace::TakeEvent(int64_t now, const Event& event, const State& state) {
  if (const auto* const done = std::get_if<input::WriteDone>(&event)) {
    if (!write_.has_value() || done->write_id < write_->position) return;
    Measure(write_micros_, now - write_->since_micros);
    write_.reset();
  } else if (std::holds_alternative<input::WriteFailed>(event)) {
    write_.reset();
  } else if (std::holds_alternative<input::ElectionTimeout>(event)) {
    if (role_ == Role::kCandidate) late_through_ = term_;
  } else if (const auto* const receive = std::get_if<input::Receive>(&event)) {
    if (IsBetterRival(receive->message, state)) {
      yields_ = yields_ || state.role == Role::kCandidate;
      if (state.role == Role::kPreCandidate && deferred_for_ <= state.current_term) {
        defers_ = true;
        deferred_for_ = state.current_term + 1;
      }
    }
    // The target of a transfer gets one attempt, for which the time of its last entry must stand in.
    if (std::holds_alternative<TimeoutNow>(receive->message.body) && state.role == Role::kCandidate) {
      quorum_micros_ = std::min(last_apply_micros_, kEstimateGrowthMax * kEstimateGrowthMax * floor_micros_);
    }
    const auto* const vote = std::get_if<RequestVoteReply>(&receive->message.body);
    if (vote != nullptr && !vote->pre_vote) TakeVote(now, vote->election_term, state);
  }
}

void Pace::TakeVote(int64_t now, Term term, const State& state) {
  if (const auto candidacy = candidacies_.find(term); candidacy != candidacies_.end()) {
    Measure(slowest_vote_micros_, std::max(slowest_vote_micros_, now - candidacy->second));
  }
  if (state.leader != kNoNode || term <= late_after_ || term > late_through_) return;
  // The voter is alive, so the next election gets at least twice as long. Silence, as in a partition, changes nothing.
  quorum_micros_ = std::max(PatienceFor(quorum_micros_), slowest_vote_micros_);
  late_after_ = state.current_term;
}

void Pace::TakeRole(int64_t now, const effect::RoleChanged& changed) {
  if (changed.role == Role::kCandidate) {
    takes_part_ = true;
    candidacies_[changed.term] = now;
    if (candidacies_.size() > kCandidaciesMax) candidacies_.erase(candidacies_.begin());
  }
  if (changed.role == Role::kLeader) Measure(quorum_micros_, now - role_since_micros_);
  // A follower cannot measure the quorum, and must not keep an estimate that nothing would correct.
  if (changed.role == Role::kFollower && changed.leader != kNoNode) quorum_micros_ = 0;
  if (changed.leader != kNoNode) {
    const bool succeeds_itself = changed.role == Role::kLeader && handed_over_micros_.has_value();
    const int64_t waited = std::min(succession_micros_, now - handed_over_micros_.value_or(now));
    succession_micros_ = succeeds_itself ? std::min(PatienceFor(waited), kSuccessionTimeoutsMax * floor_micros_) : 0;
    handed_over_micros_.reset();
  }
  commit_ = apply_ = std::nullopt;
  for (auto& [id, follower] : followers_) follower.entry.reset();
  target_due_micros_ = INT64_MIN;
  apply_micros_.reset();
  role_ = changed.role;
  term_ = changed.term;
  role_since_micros_ = now;
}

void Pace::Measure(int64_t& estimate, int64_t sample) const {
  estimate = std::clamp<int64_t>(sample, 0, kEstimateGrowthMax * std::max(estimate, floor_micros_));
}

int64_t Pace::UntimedMicros() const { return kEstimateGrowthMax * floor_micros_; }

int64_t Pace::PatienceFor(int64_t micros) const { return std::max(floor_micros_, 2 * micros); }

int64_t Pace::ElectionDelay(int64_t now_micros, int64_t drawn_micros, const State& state) const {
  // An election takes two writes in a row: the candidate's vote, and then a voter's.
  int64_t patience = PatienceFor(std::max(quorum_micros_, 2 * write_micros_));
  // A target gets one attempt, on links that only the leader has timed.
  if (elects_target_ || state.candidacy.leader_transfer) patience = std::max(patience, UntimedMicros());
  if (!takes_part_ || state.leader != kNoNode || (patience == floor_micros_ && !yields_)) return 0;
  // The random part of the timer is stretched too, or else the next candidates would split the vote.
  const double stretch = static_cast<double>(patience) / static_cast<double>(floor_micros_);
  // On a long link, random timers differ by less than a message takes, so they alone would split the vote again.
  const int64_t due = election_timer_set_micros_ + static_cast<int64_t>(static_cast<double>(drawn_micros) * stretch) +
                      (yields_ ? 2 * patience : 0);
  // The delay is short, so that a newer measurement takes effect soon.
  return std::clamp<int64_t>(due - now_micros, 0, floor_micros_);
}

bool Pace::HasTargetDeclined(int64_t now_micros, const State& leader, const PeerActivity& activity) const {
  if (!leader.transfer.has_value() || !leader.transfer->timeout_now_sent || !handed_over_micros_.has_value())
    return false;
  const Peer* const target = FindPeer(leader.leading.peers, leader.transfer->target);
  // An answer to an earlier round may have been long on its way, and a later round may overtake the message.
  return target != nullptr && target->progress.acked_round > handed_over_round_ &&
         activity.HasRespondedWithin(target->id, now_micros - *handed_over_micros_ - floor_micros_);
}

int64_t Pace::SuccessionDelay(int64_t now_micros) const {
  if (role_ != Role::kFollower || !handed_over_micros_.has_value()) return 0;
  // The delay is short, so that the node campaigns soon after it can serve again.
  return std::clamp<int64_t>(*handed_over_micros_ + succession_micros_ - now_micros, 0, floor_micros_);
}

int64_t Pace::MicrosNeededAfterHandover(const State& leader, const PeerActivity& activity) const {
  if (leader.role != Role::kLeader) return 0;
  // A quorum's value is the highest that a majority reaches, so the times are subtracted.
  const uint64_t value = leader.configuration().QuorumValue([&](NodeId voter) -> uint64_t {
    const auto at = followers_.find(voter);
    const bool counts = at != followers_.end() && activity.HasRespondedWithin(voter, floor_micros_);
    return counts ? static_cast<uint64_t>(INT64_MAX - at->second.store_micros) : 0;
  });
  return value == 0 ? 0 : 2 * (INT64_MAX - static_cast<int64_t>(value));
}

bool Pace::Forgoes(const Event& event) const {
  const auto* const receive = defers_ ? std::get_if<input::Receive>(&event) : nullptr;
  const auto* const reply = receive != nullptr ? std::get_if<RequestVoteReply>(&receive->message.body) : nullptr;
  return reply != nullptr && reply->pre_vote && reply->granted;
}

int64_t Pace::HeartbeatDelay(int64_t now_micros, const State& leader, const PeerActivity& activity) const {
  const LeaderState& leading = leader.leading;
  if (leader.role != Role::kLeader || leader.options.lease_micros == 0 || leading.confirmed_round == leading.round) {
    return 0;
  }
  const int64_t left = leading.round_began_micros + floor_micros_ / 2 - now_micros;
  const auto responds = [&](const Peer& peer) { return activity.HasRespondedWithin(peer.id, floor_micros_); };
  if (left <= 0 || !FormQuorum(leader, /*with_leader=*/true, responds)) return 0;
  return std::min(left, floor_micros_ / kHeartbeatPollsPerTimeout + 1);
}

bool Pace::AdmitRepeatedRead(int64_t now_micros, uint64_t position) {
  if (now_micros >= reads_repeated_until_micros_) {
    reads_repeated_until_micros_ = now_micros + floor_micros_ / kHeartbeatPollsPerTimeout + 1;
  } else if (position < next_repeated_read_) {
    return false;
  }
  next_repeated_read_ = position + 1;
  return true;
}

bool Pace::PostponesQuorumCheck(int64_t now_micros, const State& leader, const PeerActivity& activity) const {
  if (leader.role != Role::kLeader) return false;
  // Those who have elected this node may be unable to store entries, and a slower voter must then take their place.
  const int64_t patience = PatienceFor(std::max(quorum_micros_, slowest_vote_micros_));
  const bool is_early = patience > floor_micros_ && now_micros - quorum_check_set_micros_ < patience;
  // A new leader's first heartbeats may still be on their way.
  if (is_early && quorum_check_set_micros_ == role_since_micros_) return true;
  const bool awaits_target = leader.transfer.has_value() && AwaitsTransferTarget(now_micros);
  const bool cuts_transfer_short = awaits_target && leader.transfer->aged;
  if (!is_early && !cuts_transfer_short && !leader.storage.waiting) return false;
  const auto responds = [&](const Peer& peer) {
    // A target is silent while it stores its own vote.
    if (awaits_target && leader.transfer->timeout_now_sent && peer.id == leader.transfer->target) return true;
    return activity.HasRespondedWithin(peer.id, floor_micros_);
  };
  if (!FormQuorum(leader, /*with_leader=*/true, responds)) return false;
  if (is_early || cuts_transfer_short) return true;
  // A write that begins a log segment takes several syncs, and would on every disk that is as slow as this one.
  if (now_micros - quorum_check_set_micros_ < kEstimateGrowthMax * std::min(write_micros_, quorum_micros_)) return true;
  // The leader's disk has completed no write since the last check. The core then hands over if the other voters can
  // form a quorum. A peer that does not respond may be healthy, and reachable by another leader.
  const auto may_do_better = [&](const Peer& peer) {
    return !responds(peer) || !IsAsSlowAsLeader(peer.progress, leader);
  };
  return FormQuorum(leader, /*with_leader=*/false, [](const Peer&) { return true; }) &&
         !FormQuorum(leader, /*with_leader=*/false, may_do_better);
}

}  // namespace lockstep::runtime
