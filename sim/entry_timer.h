// EntryTimer measures with the simulator's clock how slow a node's world has been lately. Bounds that allow for slow
// disks and links use it, so that a wrong estimate of the product cannot loosen its own check.
#ifndef LOCKSTEP_SIM_ENTRY_TIMER_H_
#define LOCKSTEP_SIM_ENTRY_TIMER_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "core/state.h"

namespace lockstep::sim {

class EntryTimer {
 public:
  // Call this after each task of the node.
  void Observe(int64_t now_micros, const State& state) {
    const Index last = state.log.last_index();
    if (std::exchange(last_index_, last) < last) arrivals_.push_back({last, now_micros});
    while (!arrivals_.empty() && arrivals_.back().index > last) arrivals_.pop_back();
    for (; !arrivals_.empty() && arrivals_.front().index <= state.applied_index; arrivals_.pop_front())
      entries_.Count(arrivals_.front().micros, now_micros);
    const bool writes = state.storage.pending_vote_write != 0 || !state.storage.pending_log_writes.empty();
    if (const auto micros = EndPeriod(now_micros, writes, writing_since_))
      writes_.Count(now_micros - *micros, now_micros);
    // A slow write also counts if later ones are still pending.
    const bool has_progressed =
        std::exchange(durable_index_, state.storage.durable_index) < state.storage.durable_index;
    if (const auto micros = EndPeriod(now_micros, writes && !has_progressed, waiting_since_))
      waits_.Count(now_micros - *micros, now_micros);
    if (const auto micros = EndPeriod(now_micros, state.leader == kNoNode, leaderless_since_))
      leaderless_micros_ = std::max(leaderless_micros_, *micros);
  }

  // Returns the longest time that a recent entry has taken from its arrival in the log until it was applied.
  // An entry takes at least the leader's write and a follower's.
  int64_t entry_micros() const { return std::max({entries_.micros(), 2 * writes_.micros(), 2 * waits_.micros()}); }
  // Returns the longest time after which the node has found a leader.
  int64_t leaderless_micros() const { return leaderless_micros_; }

 private:
  static constexpr uint64_t kSamplesPerPeriod = 32;

  struct Arrival {
    Index index;
    int64_t micros;
  };

  // Slowest keeps the largest sample of two periods. A period lasts at least until a sample that has begun in it ends,
  // so the entries that are applied in one burst cannot displace each other.
  struct Slowest {
    void Count(int64_t since_micros, int64_t now_micros) {
      if (++samples >= kSamplesPerPeriod && since_micros >= begin_micros) {
        earlier_micros = std::exchange(latest_micros, 0);
        samples = 0;
        begin_micros = now_micros;
      }
      latest_micros = std::max(latest_micros, now_micros - since_micros);
    }
    int64_t micros() const { return std::max(latest_micros, earlier_micros); }

    uint64_t samples = 0;
    int64_t begin_micros = 0;
    int64_t latest_micros = 0;
    int64_t earlier_micros = 0;
  };

  // Returns the length of a period that has just ended.
  static std::optional<int64_t> EndPeriod(int64_t now_micros, bool lasts, std::optional<int64_t>& since) {
    const std::optional<int64_t> begin =
        std::exchange(since, lasts ? std::optional(since.value_or(now_micros)) : std::nullopt);
    return begin.has_value() && !lasts ? std::optional(now_micros - *begin) : std::nullopt;
  }

  Index last_index_ = 0;
  Index durable_index_ = 0;
  std::deque<Arrival> arrivals_;
  std::optional<int64_t> writing_since_;
  std::optional<int64_t> waiting_since_;
  std::optional<int64_t> leaderless_since_;
  // The kinds are kept apart, because a node's fast writes would displace the commits of a slow leader.
  Slowest entries_;
  Slowest writes_;
  Slowest waits_;
  int64_t leaderless_micros_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ENTRY_TIMER_H_
