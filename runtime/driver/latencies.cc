#include "runtime/driver/latencies.h"

#include <utility>
#include <variant>

#include "core/progress.h"

namespace lockstep::runtime {

void Latencies::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  const int64_t now = input.now.micros;
  OnInput(input, state);
  for (const Effect& effect : effects) {
    if (const auto* const vote = std::get_if<effect::SaveVote>(&effect)) {
      if (!write_.has_value()) write_ = {vote->write_id, now};
    } else if (const auto* const append = std::get_if<effect::AppendLog>(&effect)) {
      if (!write_.has_value()) write_ = {append->write_id, now};
    } else if (const auto* const changed = std::get_if<effect::RoleChanged>(&effect)) {
      OnRoleChanged(now, *changed);
    }
  }
  if (entry_.has_value() && state.applied_index >= entry_->position) {
    entry_micros_ = last_entry_micros_ = now - entry_->since_micros;
    entry_.reset();
  }
  // Only a new entry is timed. An older one may be about to commit, and would pass for a sign of a fast quorum.
  const bool has_new_entry = std::exchange(last_index_, state.log.last_index()) < state.log.last_index();
  if (!entry_.has_value() && has_new_entry) entry_ = {state.log.last_index(), now};
  quorum_.OnLog(now, state, has_new_entry);
  if (state.role == Role::kLeader) TimeFollowers(now, state, has_new_entry);
}

int64_t Latencies::store_micros(NodeId follower) const {
  const auto at = followers_.find(follower);
  return at == followers_.end() ? 0 : at->second.store_micros;
}

void Latencies::OnInput(const Input& input, const State& state) {
  quorum_.OnInput(input, state);
  if (const auto* const done = std::get_if<input::WriteDone>(&input.event)) {
    if (!write_.has_value() || done->write_id < write_->position) return;
    write_micros_ = NextEstimate(write_micros_, input.now.micros - write_->since_micros, timeout_micros_);
    write_.reset();
  } else if (std::holds_alternative<input::WriteFailed>(input.event)) {
    write_.reset();
  } else if (const auto* const receive = std::get_if<input::Receive>(&input.event)) {
    // The target of a transfer gets one attempt, for which the time of its last entry must stand in.
    if (std::holds_alternative<TimeoutNow>(receive->message.body) && state.role == Role::kCandidate) {
      quorum_.Assume(last_entry_micros_);
    }
  }
}

void Latencies::OnRoleChanged(int64_t now_micros, const effect::RoleChanged& changed) {
  quorum_.OnRoleChanged(now_micros, changed);
  entry_.reset();
  entry_micros_.reset();
  for (auto& [id, follower] : followers_) follower.entry.reset();
}

void Latencies::TimeFollowers(int64_t now_micros, const State& leader, bool has_new_entry) {
  for (const Peer& peer : leader.leading.peers) {
    Follower& follower = followers_[peer.id];
    if (follower.entry.has_value() && peer.progress.match_index >= follower.entry->position) {
      const int64_t sample = now_micros - follower.entry->since_micros;
      follower.store_micros = NextEstimate(follower.store_micros, sample, timeout_micros_);
      follower.entry.reset();
    }
    if (!follower.entry.has_value() && has_new_entry) follower.entry = {leader.log.last_index(), now_micros};
  }
  if (followers_.size() == leader.leading.peers.size()) return;
  std::erase_if(followers_, [&](const auto& each) { return FindPeer(leader.leading.peers, each.first) == nullptr; });
}

}  // namespace lockstep::runtime
