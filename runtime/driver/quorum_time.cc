#include "runtime/driver/quorum_time.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

namespace lockstep::runtime {
namespace {

constexpr size_t kCandidaciesMax = 32;

}  // namespace

void QuorumTime::OnInput(const Input& input, const State& state) {
  if (std::holds_alternative<input::ElectionTimeout>(input.event) && candidate_term_ != 0) {
    late_through_ = candidate_term_;
  }
  const auto* const receive = std::get_if<input::Receive>(&input.event);
  const auto* const vote = receive != nullptr ? std::get_if<RequestVoteReply>(&receive->message.body) : nullptr;
  if (vote != nullptr && !vote->pre_vote) OnVote(input.now.micros, vote->election_term, state);
}

void QuorumTime::OnVote(int64_t now_micros, Term term, const State& state) {
  if (const auto candidacy = candidacies_.find(term); candidacy != candidacies_.end()) {
    const int64_t slowest = std::max(slowest_vote_micros_, now_micros - candidacy->second);
    slowest_vote_micros_ = NextEstimate(slowest_vote_micros_, slowest, timeout_micros_);
  }
  if (state.leader != kNoNode || term <= late_after_ || term > late_through_) return;
  micros_ = std::max(WaitFor(micros_, timeout_micros_), slowest_vote_micros_);
  late_after_ = state.current_term;
}

void QuorumTime::OnRoleChanged(int64_t now_micros, const effect::RoleChanged& changed) {
  candidate_term_ = changed.role == Role::kCandidate ? changed.term : 0;
  if (changed.role == Role::kCandidate) {
    candidacies_[changed.term] = now_micros;
    if (candidacies_.size() > kCandidaciesMax) candidacies_.erase(candidacies_.begin());
  }
  if (changed.role == Role::kLeader) micros_ = NextEstimate(micros_, now_micros - role_since_micros_, timeout_micros_);
  if (changed.role == Role::kFollower && changed.leader != kNoNode) micros_ = 0;
  commit_.reset();
  role_since_micros_ = now_micros;
}

void QuorumTime::OnLog(int64_t now_micros, const State& state, bool has_new_entry) {
  if (std::exchange(commit_index_, state.commit_index) < state.commit_index) {
    candidacies_.clear();
    slowest_vote_micros_ = 0;
  }
  if (state.role != Role::kLeader) return;
  if (commit_.has_value() && state.commit_index >= commit_->position) {
    micros_ = NextEstimate(micros_, now_micros - commit_->since_micros, timeout_micros_);
    commit_.reset();
  }
  if (!commit_.has_value() && has_new_entry) commit_ = {state.log.last_index(), now_micros};
}

void QuorumTime::Assume(int64_t micros) {
  micros_ = std::min(micros, kEstimateGrowthMax * UntimedWait(timeout_micros_));
}

}  // namespace lockstep::runtime
