// MachineCalls runs the driver's calls to the state machine one at a time, in submission order.
//
// By default, a call (Apply, Lookup, Freeze, ...) runs on the event loop, and is complete when MachineCalls::Run
// returns. If the state machine has its own thread, the calls run there instead, and the event loop meanwhile continues
// to handle votes, heartbeats and log writes.
#ifndef LOCKSTEP_RUNTIME_DRIVER_MACHINE_CALLS_H_
#define LOCKSTEP_RUNTIME_DRIVER_MACHINE_CALLS_H_

#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "runtime/driver/host.h"
#include "runtime/driver/stall_detector.h"
#include "runtime/files.h"

namespace lockstep::runtime {

class MachineCalls {
 public:
  MachineCalls(const Host& host, const DriverOptions& options, StallDetector* stalls = nullptr)
      : background_(host.aside != nullptr ? *host.aside : host.files),
        has_thread_(options.machine_thread || host.machine.takes_long()),
        stalls_(stalls) {}

  // Returns true if the state machine runs on its own thread.
  bool has_thread() const { return has_thread_; }

  // Runs `call` on the state machine's thread, and then `done` on the event loop.
  void Run(const std::function<absl::Status()>& call, const Completion& done) const {
    if (has_thread_) return RunWatched(call, done);
    done(call());
  }
  // Like Run, but always in the background. No other call may be made until this one has completed.
  void RunInBackground(const std::function<absl::Status()>& call, const Completion& done) const {
    background_.RunInBackground(call, done);
  }
  // Like RunInBackground, but the call is stalled if it takes too long.
  void RunWatched(const std::function<absl::Status()>& call, const Completion& done) const {
    RunInBackground(call, stalls_ != nullptr ? stalls_->Watch(done) : done);
  }
  // Like RunInBackground. On a state machine's own thread, the call is stalled if `has_advanced` stays false too long.
  void RunLong(const std::function<absl::Status()>& call, std::function<bool()> has_advanced,
               const Completion& done) const {
    if (!has_thread_ || stalls_ == nullptr) return RunInBackground(call, done);
    const Completion watched = stalls_->Watch(done, std::move(has_advanced));
    RunInBackground(call, watched);
  }
  // Returns the Files object whose background thread runs the state machine's calls.
  Files& background() const { return background_; }

 private:
  Files& background_;
  const bool has_thread_;
  StallDetector* const stalls_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_MACHINE_CALLS_H_
