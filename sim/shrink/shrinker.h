// What all ways of shrinking share: when to stop, how to tell of progress, what counts as the same failure.
#ifndef LOCKSTEP_SIM_SHRINK_SHRINKER_H_
#define LOCKSTEP_SIM_SHRINK_SHRINKER_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>

#include "sim/run.h"

namespace lockstep::sim {

// Returns true if `found` is a failure of the same kind as `wanted`. Each assertion is a kind of its own.
inline bool IsSameFailure(const Violation& found, const Violation& wanted) {
  return found.property == wanted.property && (found.property != "InternalInvariant" || found.evidence == wanted.evidence);
}

// How far the work is.
struct ShrinkProgress {
  std::string what;     // "choices", "lines", …
  uint64_t size = 0;    // Of the best so far, in what is being shrunk …
  uint64_t before = 0;  // … and at the beginning.
  uint64_t runs = 0;
};

struct ShrinkOptions {
  size_t jobs = 1;
  uint64_t runs_max =
      std::numeric_limits<uint64_t>::max();  // With one job and no deadline, the result is always the same.
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  const std::atomic<bool>* stop = nullptr;              // Once set, the best so far is the answer. May be null.
  std::function<void(const ShrinkProgress&)> progress;  // Called now and then from the caller's thread. May be empty.
  Runner run;                                           // Only the shrinker of lines does without.

  bool Over() const {
    return (stop != nullptr && stop->load(std::memory_order_relaxed)) || std::chrono::steady_clock::now() >= deadline;
  }
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SHRINK_SHRINKER_H_
