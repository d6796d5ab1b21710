// ApplyBacklog measures the committed entries that wait for the state machine.
//
// Entries that were already in the log at startup do not count, so a cluster can commit new entries while its members
// replay their logs.
#ifndef LOCKSTEP_RUNTIME_DRIVER_APPLY_BACKLOG_H_
#define LOCKSTEP_RUNTIME_DRIVER_APPLY_BACKLOG_H_

#include <algorithm>
#include <cstdint>

#include "core/state.h"

namespace lockstep::runtime {

class ApplyBacklog {
 public:
  ApplyBacklog(uint64_t entries_max, uint64_t bytes_max) : entries_max_(entries_max), bytes_max_(bytes_max) {}

  // Empties the backlog. From now on, only log entries after `index` are added to it.
  void Reset(Index index) {
    before_ = last_ = index;
    bytes_ = 0;
  }

  // Adds newly committed entries and removes applied ones. The driver calls this after each step of the Raft core.
  void Update(const State& state) {
    if (before_ < state.log.base_index()) Reset(state.log.base_index());
    while (last_ < state.commit_index) bytes_ += state.log.At(++last_).bytes;
    while (before_ < std::min(last_, state.applied_index)) bytes_ -= state.log.At(++before_).bytes;
  }

  bool is_full() const { return last_ - before_ >= entries_max_ || bytes_ >= bytes_max_; }

 private:
  const uint64_t entries_max_;
  const uint64_t bytes_max_;
  // The backlog consists of the log entries with indexes in the range (`before_`, `last_`].
  Index before_ = 0;
  Index last_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_APPLY_BACKLOG_H_
