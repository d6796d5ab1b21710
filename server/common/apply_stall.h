// ApplyStall decides whether a member should send its clients away, because it cannot apply what the others commit.
#ifndef LOCKSTEP_SERVER_COMMON_APPLY_STALL_H_
#define LOCKSTEP_SERVER_COMMON_APPLY_STALL_H_

#include <algorithm>
#include <cstdint>
#include <utility>

#include "runtime/driver/consensus.h"
#include "server/common/patience.h"

namespace lockstep::server {

class ApplyStall {
 public:
  // Many clients give up their locks or their places in line when they are sent away, so a disk's hiccup must not do
  // that. A member keeps them for as many election timeouts as it does without a leader.
  static constexpr int64_t kTimeoutsBeforeDismissal = 3;

  // An entry may wait for `patience_micros` longer than usual.
  explicit ApplyStall(int64_t patience_micros) : patience_micros_(patience_micros) {}

  // Call this from a timer that was set for `interval_micros`. Counting intervals keeps a pause of the whole process
  // from passing for a stall. `slices` rises while the state machine works through a long command.
  void Poll(const runtime::Consensus& node, int64_t interval_micros, uint64_t slices) {
    const State& state = node.state();
    const runtime::Headway headway = node.headway();
    const std::pair position(headway.applied_index, slices);
    const bool has_moved = std::exchange(position_, position) != position;
    idle_micros_ = has_moved ? 0 : std::min(idle_micros_ + interval_micros, headway.apply_delay_micros);
    const NodeSet& voters = state.configuration().voters;
    const bool has_others = voters.size() > (voters.contains(state.id) ? 1U : 0U);
    // A disk that is always slow shows in the latency.
    is_stalled_ =
        has_others && idle_micros_ >= patience_micros_ + Patience::kLatenciesPerRequest * headway.latency_micros;
  }

  // Returns true if, at the last poll, a committed entry had waited far longer than usual with nothing being applied.
  bool is_stalled() const { return is_stalled_; }

 private:
  const int64_t patience_micros_;
  std::pair<Index, uint64_t> position_;  // Holds the applied index and the slices at the last poll.
  int64_t idle_micros_ = 0;
  bool is_stalled_ = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_APPLY_STALL_H_
