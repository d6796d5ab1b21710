// StallDetector notices when a call on the state machine's thread does not return.
//
// It counts timer ticks instead of reading the clock, so a pause of the whole process is not taken for a stall.
#ifndef LOCKSTEP_RUNTIME_DRIVER_STALL_DETECTOR_H_
#define LOCKSTEP_RUNTIME_DRIVER_STALL_DETECTOR_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class StallDetector {
 public:
  // `changed` runs whenever is_stalled() has changed. A timeout of 0 disables the detector.
  StallDetector(Scheduler& scheduler, int64_t timeout_micros, std::function<void()> changed)
      : tick_micros_((timeout_micros + kTicks - 1) / kTicks), changed_(std::move(changed)), timer_(scheduler) {}

  // Records the start of a call. Returns a completion that records its end and then runs `done`. A long call passes
  // `has_advanced`, which is polled until no call is open. The timeout begins again whenever it returns true.
  Completion Watch(Completion done, std::function<bool()> has_advanced = nullptr) {
    if (tick_micros_ == 0) return done;
    ++open_calls_;
    if (has_advanced != nullptr) has_advanced_ = std::move(has_advanced);
    if (!timer_.is_set() && !is_stalled()) timer_.Set(tick_micros_, [this] { Tick(); });
    return [this, alive = lifetime_.alive(), done = std::move(done)](absl::Status status) {
      if (*alive) OnReturned();
      done(std::move(status));
    };
  }

  bool is_stalled() const { return ticks_ > kTicks; }

 private:
  // The timeout lasts this many ticks. The first tick may come right after a call starts, so a stall is reported only
  // after kTicks + 1 ticks.
  static constexpr int kTicks = 8;

  void Tick() {
    if (open_calls_ == 0) return;
    const bool was_stalled = is_stalled();
    ticks_ = has_advanced_ != nullptr && has_advanced_() ? 0 : std::min(ticks_, kTicks) + 1;
    if (!is_stalled() || has_advanced_ != nullptr) timer_.Set(tick_micros_, [this] { Tick(); });
    if (is_stalled() != was_stalled) changed_();
  }

  void OnReturned() {
    const bool was_stalled = is_stalled();
    if (--open_calls_ == 0) has_advanced_ = nullptr;
    ticks_ = 0;
    if (!was_stalled) return;
    timer_.Set(tick_micros_, [this] { Tick(); });
    changed_();
  }

  const int64_t tick_micros_;
  const std::function<void()> changed_;
  std::function<bool()> has_advanced_;
  int open_calls_ = 0;
  int ticks_ = 0;  // Counts the timer ticks since the current state machine call has begun or advanced.
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_STALL_DETECTOR_H_
