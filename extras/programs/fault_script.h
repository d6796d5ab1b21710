// FaultScript injects chosen faults, for a regression test. Processes, checks, operations of resources and the actions
// of Deployment::At may call it. Each method names a process, and takes effect at once.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_FAULT_SCRIPT_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_FAULT_SCRIPT_H_

#include <chrono>
#include <string_view>

namespace lockstep::sim {

class FaultScript {
 public:
  // A fault lasts from 0 to one hour, and any other duration fails the run. Only KeepDown also accepts kForever.
  using Duration = std::chrono::milliseconds;

  // As the duration of KeepDown, this is the rest of the run, with the wait for the Eventually checks.
  static constexpr Duration kForever = Duration::max();

  // Crashes the process with a loss of power. It restarts soon. If it is down already, its disk still loses power.
  virtual void Crash(std::string_view process) = 0;
  // Kills the process as SIGKILL would, so its files keep what was not synced. It restarts soon.
  virtual void Kill(std::string_view process) = 0;
  // Stops the process as SIGTERM would. It restarts soon. The run fails if it never exits.
  virtual void Stop(std::string_view process) = 0;
  // Keeps the process from starting within `duration` from now. This does not end it, so call Crash, Kill or Stop next.
  virtual void KeepDown(std::string_view process, Duration duration) = 0;
  virtual void Pause(std::string_view process, Duration duration) = 0;
  // Holds back what `from` sends to `to`. One of the two may be a resource.
  virtual void Cut(std::string_view from, std::string_view to, Duration duration) = 0;
  // Cuts the process off from all other processes, in both directions.
  virtual void Isolate(std::string_view process, Duration duration) = 0;
  virtual void StallDisk(std::string_view process, Duration duration) = 0;
  // Keeps the program's own files from growing.
  virtual void FillDisk(std::string_view process, Duration duration) = 0;
  // Sets the wall clock forward, or back if `by` is negative.
  virtual void JumpClock(std::string_view process, Duration by) = 0;

 protected:
  ~FaultScript() = default;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_FAULT_SCRIPT_H_
