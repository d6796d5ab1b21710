// LogTimeCheck checks the timestamps that leaders write into the commands of the log (runtime/driver/log_clock.h).
//
// Sessions expire by these log timestamps. They expire too early if the timestamps advance faster than true time, and
// nodes disagree about them if the timestamps ever decrease.
#ifndef LOCKSTEP_SIM_FULL_LOG_TIME_CHECK_H_
#define LOCKSTEP_SIM_FULL_LOG_TIME_CHECK_H_

#include <cstdint>
#include <map>

#include "core/types.h"
#include "sim/world.h"

namespace lockstep::sim {

class LogTimeCheck {
 public:
  explicit LogTimeCheck(World& world) : world_(world) {}

  // Records that a node is writing the log timestamp `millis` into a command now.
  void OnStamped(int64_t millis);
  // Checks the log timestamp `millis` that the state machine of `node` has after applying the entry at `last`.
  void OnApplied(NodeId node, LogPosition last, int64_t millis);

 private:
  // Several commands can carry the same log timestamp. Stamp holds the times, on the simulator's global clock, at
  // which the first and the last of those commands were given that timestamp.
  struct Stamp {
    int64_t first_micros = 0;
    int64_t last_micros = 0;
  };

  void CheckMonotonic(NodeId node, Index index, int64_t millis);
  void CheckRate(NodeId node, Term term, int64_t millis);

  World& world_;
  std::map<int64_t, Stamp> stamps_;
  std::map<Index, int64_t> times_;
  int64_t highest_millis_ = 0;
  Term highest_term_ = 0;          // This is the term in which the log reached `highest_millis_`.
  int64_t least_lead_micros_ = 0;  // Holds the minimum so far of log timestamp minus true time.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_LOG_TIME_CHECK_H_
