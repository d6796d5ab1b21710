// A node's clock: how far it is off, how fast it runs, and what it knows of that.
//
// A clock reports the time with an error bound that is honest: true time lies within. Where between the bounds it lies
// drifts and jumps. Timers run at the clock's rate. The exception is a suspend: the clock then stops, and afterwards it
// is behind by that time without knowing it.
#ifndef LOCKSTEP_SIM_CLOCK_H_
#define LOCKSTEP_SIM_CLOCK_H_

#include <algorithm>
#include <cstdint>

#include "core/types.h"

namespace lockstep::sim {

class Clock {
 public:
  // A clock that runs `drift_ppm` fast (slow if negative), knowing only that it is at most `drift_ppm_max` off.
  void SetRate(int64_t drift_ppm, int64_t drift_ppm_max) {
    drift_ppm_ = drift_ppm;
    drift_ppm_max_ = drift_ppm_max;
  }
  // At true time `now` it jumps to `offset` off, and reports at least `error` from then on.
  // Requires: |offset| <= error.
  void Set(int64_t now, int64_t offset, int64_t error) {
    set_at_ = now - lost_micros(now);
    offset_ = offset;
    error_ = error;
  }
  // What it says at true time `now`.
  Now Read(int64_t now) const {
    now -= lost_micros(now);
    const int64_t since = now - set_at_;
    return {now + offset_ + since * drift_ppm_ / 1'000'000, error_ + (since * drift_ppm_max_ + 999'999) / 1'000'000};
  }
  // How long a timer of `micros` on this clock takes.
  int64_t TrueDuration(int64_t micros) const {
    return std::max<int64_t>(1, micros - micros * drift_ppm_ / (1'000'000 + drift_ppm_));
  }

  // Stops the clock at true time `now`, unless it has stopped already.
  void Stop(int64_t now) { stopped_at_ = std::min(stopped_at_, now); }
  // Lets the clock continue from where it stopped. It does nothing if the clock runs.
  void Continue(int64_t now) {
    lost_ = lost_micros(now);
    stopped_at_ = kRunning;
  }
  // Returns the true time for which the clock has been stopped so far.
  int64_t lost_micros(int64_t now) const { return lost_ + (now > stopped_at_ ? now - stopped_at_ : 0); }

 private:
  static constexpr int64_t kRunning = INT64_MAX;

  int64_t stopped_at_ = kRunning;
  int64_t lost_ = 0;
  int64_t set_at_ = 0;
  int64_t offset_ = 0;
  int64_t error_ = 0;
  int64_t drift_ppm_ = 0;
  int64_t drift_ppm_max_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_CLOCK_H_
