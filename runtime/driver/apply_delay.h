// ApplyDelay measures for how long the oldest of some entries has been waiting to be applied.
#ifndef LOCKSTEP_RUNTIME_DRIVER_APPLY_DELAY_H_
#define LOCKSTEP_RUNTIME_DRIVER_APPLY_DELAY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/types.h"

namespace lockstep::runtime {

class ApplyDelay {
 public:
  // Records that the entries after `applied` and up to `last` wait. Call it whenever one of them may have changed.
  void Update(int64_t now_micros, Index applied, Index last) {
    const auto is_open = [applied](const Run& run) { return run.last > applied; };
    runs_.erase(runs_.begin(), std::ranges::find_if(runs_, is_open));
    if (last <= applied || (!runs_.empty() && last <= runs_.back().last)) return;
    // Entries that join a run count as old as that run. Runs are longer while the delay is, which bounds their number.
    const int64_t span = std::max(kRunMicrosMin, micros(now_micros) / kRunsPerDelay);
    if (!runs_.empty() && (now_micros - runs_.back().since_micros < span || runs_.size() >= kRunsMax)) {
      runs_.back().last = last;
    } else {
      runs_.push_back({last, now_micros});
    }
  }

  // Returns 0 if no entry waits.
  int64_t micros(int64_t now_micros) const {
    return runs_.empty() ? 0 : std::max<int64_t>(0, now_micros - runs_.front().since_micros);
  }

 private:
  static constexpr int64_t kRunMicrosMin = 5'000;
  static constexpr int64_t kRunsPerDelay = 16;
  static constexpr size_t kRunsMax = 256;

  struct Run {
    Index last = 0;
    int64_t since_micros = 0;
  };
  std::vector<Run> runs_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_APPLY_DELAY_H_
