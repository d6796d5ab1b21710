// MachineCalls: how the driver calls the state machine: one call after the other, in the order in which they are made.
//
//     on the host's thread       Apply  turn  Lookup  turn  Freeze ...     a call is over when Run returns
//     on a thread of its own     turn  turn  turn  turn ...                votes, heartbeats and the log go on
//                                  Apply    Lookup    Freeze ...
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

  // The state machine works on a thread of its own.
  bool has_thread() const { return has_thread_; }

  // Calls it; then `done` runs on the host's thread.
  void Run(const std::function<absl::Status()>& call, const Completion& done) const {
    if (has_thread_) return RunInBackground(call, stalls_ != nullptr ? stalls_->Watch(done) : done);
    done(call());
  }
  // The same for a call that is never made on the host's thread: it must not be followed by others until it has ended.
  void RunInBackground(const std::function<absl::Status()>& call, const Completion& done) const {
    background_.RunInBackground(call, done);
  }
  // Where that is.
  Files& background() const { return background_; }

 private:
  Files& background_;
  const bool has_thread_;
  StallDetector* const stalls_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_MACHINE_CALLS_H_
