#include "server/member/posix/watchdog.h"

#include <array>
#include <chrono>
#include <utility>

#include "server/telemetry/metrics.h"
#include "server/telemetry/symptom.h"

namespace lockstep::server {

Watchdog::Watchdog(const LogLines& log, std::string directory, int64_t period_micros)
    : log_(log), period_micros_(period_micros), disk_(std::move(directory)) {
  thread_ = std::thread([this] { Run(); });
}

Watchdog::~Watchdog() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stopping_.notify_one();
  thread_.join();
}

bool Watchdog::Sleep() {
  std::unique_lock lock(mutex_);
  return !stopping_.wait_for(lock, std::chrono::microseconds(period_micros_), [this] { return is_stopping_; });
}

void Watchdog::Run() {
  while (Sleep()) {
    const int64_t periods = silent_periods_++;
    if (periods == 0) disk_.Measure();
    // The intervals between the lines double. The loop itself logs its recovery.
    if (periods < 2 || (periods & (periods - 1)) != 0) continue;
    log_.Warn("blocked event loop", {{"unfinished-after", SecondsText(periods * period_micros_)},
                                     {"check", "the data directory's disk, swapping, and very large requests"}});
  }
}

void Watchdog::AddMetrics(MetricsText& metrics) const { runtime::DiskSpace::AddMetrics(metrics, std::array{&disk_}); }

}  // namespace lockstep::server
