// Watchdog decides whether another process has stalled, from its progress counter and from /proc.
#ifndef LOCKSTEP_CLI_ISOLATION_WATCHDOG_H_
#define LOCKSTEP_CLI_ISOLATION_WATCHDOG_H_

#include <sys/types.h>

#include <cstdint>
#include <optional>

namespace lockstep::cli {

class Watchdog {
 public:
  Watchdog(pid_t pid, double seconds_max, uint64_t growth_bytes_max)
      : pid_(pid), seconds_max_(seconds_max), growth_bytes_max_(growth_bytes_max) {}

  // Returns true if, since `progress` last changed, the process has computed or slept for too long or has allocated too
  // much memory. `waited_seconds` is how long the caller has been waiting for the process since the previous call.
  bool HasStalled(uint64_t progress, double waited_seconds);
  // Returns the length of the longest pause after which the process made progress again.
  double longest_pause_seconds() const { return longest_pause_seconds_; }

 private:
  struct Usage {
    bool sleeps = true;
    double cpu_seconds = 0;
    uint64_t resident_bytes = 0;
  };
  // Reads the process's usage from /proc. If /proc is unavailable, the process is reported as sleeping, so the time
  // limit applies to wall time.
  Usage ReadUsage() const;

  const pid_t pid_;
  const double seconds_max_;
  const uint64_t growth_bytes_max_;
  std::optional<uint64_t> progress_;
  Usage at_progress_;
  double slept_seconds_ = 0;
  double pause_seconds_ = 0;
  double longest_pause_seconds_ = 0;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ISOLATION_WATCHDOG_H_
