#include "server/member/posix/watchdog.h"

#include <sys/statvfs.h>

#include <chrono>
#include <utility>

#include "server/telemetry/metrics.h"
#include "server/telemetry/symptom.h"

namespace lockstep::runtime {

Watchdog::Watchdog(const LogLines& log, std::string directory, int64_t period_micros)
    : log_(log), directory_(std::move(directory)), period_micros_(period_micros) {
  MeasureDisk();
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
    if (periods == 0) MeasureDisk();
    // The intervals between the lines double. The loop itself logs its recovery.
    if (periods < 2 || (periods & (periods - 1)) != 0) continue;
    log_.Warn("blocked event loop", {{"unfinished-after", SecondsText(periods * period_micros_)},
                                     {"check", "the data directory's disk, swapping, and very large requests"}});
  }
}

void Watchdog::MeasureDisk() {
  struct statvfs disk {};
  if (statvfs(directory_.c_str(), &disk) != 0) disk = {};
  free_bytes_ = uint64_t{disk.f_bavail} * disk.f_frsize;
  size_bytes_ = uint64_t{disk.f_blocks} * disk.f_frsize;
}

void Watchdog::AddMetrics(MetricsText& metrics) const {
  if (size_bytes_ == 0) return;
  metrics.Gauge("lockstep_disk_free_bytes", "Free space on the data directory's file system.",
                static_cast<double>(free_bytes_));
  metrics.Gauge("lockstep_disk_size_bytes", "The size of the data directory's file system.",
                static_cast<double>(size_bytes_));
}

}  // namespace lockstep::runtime
