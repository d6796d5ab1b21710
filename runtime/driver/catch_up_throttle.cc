#include "runtime/driver/catch_up_throttle.h"

#include <algorithm>

#include "core/check.h"
#include "core/progress.h"

namespace lockstep::runtime {
namespace {

// Two samples are at least this many election timeouts apart, so that a burst of writes slows nobody down.
constexpr int64_t kTimeoutsPerSample = 20;
// Help is repeated only after a rest that is this many times as long as the help is expected to take.
constexpr double kRestFactor = 3;
// Help slows the clients down by at most this factor, so a member needs a quarter of their speed to get any.
constexpr double kSlowdownMax = 8;

}  // namespace

void CatchUpThrottle::OnStep(int64_t now_micros, int64_t timeout_micros, const State& state) {
  timeout_micros_ = timeout_micros;
  const auto is_gone = [&](NodeId id) {
    return state.role != Role::kLeader || FindPeer(state.leading.peers, id) == nullptr;
  };
  if (helped_ != kNoNode && is_gone(helped_)) EndHelp();
  std::erase_if(laggards_, [&](const auto& laggard) { return is_gone(laggard.first); });
  if (state.role != Role::kLeader) return;
  for (const Peer& peer : state.leading.peers) Watch(now_micros, peer, state.commit_index);
}

void CatchUpThrottle::Watch(int64_t now, const Peer& peer, Index commit_index) {
  const Progress& progress = peer.progress;
  const bool is_sent_all = progress.mode == ProgressMode::kReplicate && progress.next_index > commit_index;
  const Index lag = commit_index - std::min(commit_index, progress.match_index);
  const bool is_close = helped_ == peer.id && is_sent_all &&
                        micros_per_entry_ * static_cast<double>(lag) <= static_cast<double>(timeout_micros_);
  const bool is_behind = lag > 0 && !is_close;
  if (!is_behind && !laggards_.contains(peer.id)) return;
  Laggard& laggard = laggards_[peer.id];
  const bool has_acknowledged = progress.match_index > laggard.position.first;
  const std::pair position(progress.match_index, progress.snapshot.offset);
  const bool has_moved = std::exchange(laggard.position, position) != position;
  if (!is_behind || !activity_.HasRespondedWithin(peer.id, 2 * timeout_micros_)) {
    if (helped_ == peer.id && !is_behind) laggard.rest_since_micros = now;
    if (helped_ == peer.id) EndHelp();
    laggard = {.position = position, .rest_since_micros = laggard.rest_since_micros};
    return;
  }

  const int64_t period = kTimeoutsPerSample * timeout_micros_;
  const int64_t pause = now - laggard.moved_micros.value_or(now);
  if (pause > period + 2 * laggard.longest_pause_micros) {
    if (helped_ == peer.id) EndHelp();
    laggard.sample.reset();
  }
  if (is_sent_all && laggard.sample.has_value()) laggard.sample->has_been_sent_all = true;
  if (!has_moved) return;
  laggard.moved_micros = now;
  laggard.longest_pause_micros = std::max(laggard.longest_pause_micros, pause);
  if (!has_acknowledged) return;

  const Sample sample{now, progress.match_index, commit_index};
  if (!laggard.sample.has_value()) {
    laggard.sample = sample;
  } else if (now - laggard.sample->micros >= period) {
    Judge(peer.id, std::exchange(*laggard.sample, sample), sample);
  }
}

void CatchUpThrottle::Judge(NodeId member, const Sample& from, const Sample& to) {
  LOCKSTEP_CHECK(to.match_index > from.match_index && to.commit_index >= from.commit_index);
  const auto micros = static_cast<double>(to.micros - from.micros);
  const auto acknowledged = static_cast<double>(to.match_index - from.match_index);
  const auto committed = static_cast<double>(to.commit_index - from.commit_index);
  const double micros_per_entry = 2 * micros / acknowledged;
  const bool gains = committed < acknowledged * 7 / 8;
  // Only a member that has had work all the time has shown its speed. That work may also have waited in the network.
  const bool was_busy = !from.has_been_sent_all || to.match_index < from.commit_index;
  std::optional<int64_t>& rest_since = laggards_.at(member).rest_since_micros;
  if (helped_ == kNoNode && was_busy && !gains) {
    micros_per_entry_max_ = kSlowdownMax * micros / committed;
    if (micros_per_entry > micros_per_entry_max_) return;
    const double expected = micros + micros_per_entry * static_cast<double>(to.commit_index - to.match_index);
    if (rest_since.has_value() && static_cast<double>(to.micros - *rest_since) < kRestFactor * expected) return;
    helped_ = member;
    callbacks_.changed(member);
  } else if (helped_ != member) {
    return;
  } else if (!gains && (!was_busy || micros_per_entry_ >= micros_per_entry_max_ ||
                        committed * micros_per_entry_ > micros * 3 / 2)) {
    // The member is as close as its latency allows, or even the longest wait has not slowed the clients down enough.
    rest_since = to.micros;
    return EndHelp();
  }
  if (was_busy) micros_per_entry_ = std::min(micros_per_entry, micros_per_entry_max_);
}

void CatchUpThrottle::EndHelp() {
  helped_ = kNoNode;
  hold_.Stop();
  callbacks_.wake();
  callbacks_.changed(kNoNode);
}

bool CatchUpThrottle::Admits(size_t count) {
  if (helped_ == kNoNode) return true;
  if (hold_.is_set()) return false;
  const double micros = std::min(micros_per_entry_ * static_cast<double>(count), static_cast<double>(timeout_micros_));
  hold_.Set(static_cast<int64_t>(micros), callbacks_.wake);
  return true;
}

}  // namespace lockstep::runtime
