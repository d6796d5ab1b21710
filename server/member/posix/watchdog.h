// A Watchdog is a thread that reports an event loop while it hangs, and measures the free space of the disk.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_WATCHDOG_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_WATCHDOG_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>

#include "runtime/node/disk_space.h"
#include "server/member/environment.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class Watchdog final : public HostMonitor {
 public:
  // Looks once in each `period_micros`. `log` must outlive this object.
  Watchdog(const LogLines& log, std::string directory, int64_t period_micros);
  ~Watchdog() override;

  void OnLoopRuns() override { silent_periods_ = 0; }
  void AddMetrics(MetricsText& metrics) const override;

 private:
  void Run();
  // Returns false if the thread must end.
  bool Sleep();

  const LogLines& log_;
  const int64_t period_micros_;
  // The thread counts its own periods instead of reading a clock, so a pause of the whole process is no hang.
  std::atomic<int64_t> silent_periods_ = 0;
  runtime::DiskSpace disk_;
  std::mutex mutex_;
  std::condition_variable stopping_;
  bool is_stopping_ = false;  // The mutex guards this field.
  std::thread thread_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_WATCHDOG_H_
