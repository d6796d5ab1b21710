// These are the rules that all of a driver's measured times share.
//
//   a measurement    counts for at most 4 times the last estimate, or 4 election timeouts; an estimate falls at once
//   a wait           lasts twice the estimate, and at least an election timeout
//   an untimed wait  lasts 4 election timeouts, which is the most that a first measurement can count
#ifndef LOCKSTEP_RUNTIME_DRIVER_ESTIMATE_H_
#define LOCKSTEP_RUNTIME_DRIVER_ESTIMATE_H_

#include <algorithm>
#include <cstdint>

namespace lockstep::runtime {

// A single pause of a disk or a process says little about the next operation, so an estimate grows only by this factor.
inline constexpr int64_t kEstimateGrowthMax = 4;

// A Stopwatch times the completion of a write or a log entry.
struct Stopwatch {
  uint64_t position = 0;
  int64_t since_micros = 0;
};

inline int64_t NextEstimate(int64_t estimate_micros, int64_t sample_micros, int64_t timeout_micros) {
  return std::clamp<int64_t>(sample_micros, 0, kEstimateGrowthMax * std::max(estimate_micros, timeout_micros));
}

inline int64_t WaitFor(int64_t estimate_micros, int64_t timeout_micros) {
  return std::max(timeout_micros, 2 * estimate_micros);
}

inline int64_t UntimedWait(int64_t timeout_micros) { return kEstimateGrowthMax * timeout_micros; }

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_ESTIMATE_H_
