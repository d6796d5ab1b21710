// ProgressMeter reports a transfer on the standard error: in place on a terminal, and otherwise line by line.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_PROGRESS_METER_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_PROGRESS_METER_H_

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>

namespace filestore {

class ProgressMeter {
 public:
  // `total_bytes` is 0 if the size is unknown.
  ProgressMeter(bool enabled, uint64_t total_bytes) : enabled_(enabled), total_bytes_(total_bytes) {}
  ~ProgressMeter() { Print("\n"); }

  // Records the number of bytes transferred so far.
  void operator()(uint64_t bytes) {
    bytes_ = bytes;
    if (Clock::now() < next_print_) return;
    next_print_ = Clock::now() + std::chrono::milliseconds(on_terminal_ ? 100 : 1000);
    Print(on_terminal_ ? "\r" : "\n");
  }

 private:
  using Clock = std::chrono::steady_clock;

  void Print(const char* end) const {
    if (!enabled_ || bytes_ == 0) return;
    const double megabytes = static_cast<double>(bytes_) / 1e6;
    const double seconds = std::chrono::duration<double>(Clock::now() - start_).count();
    std::fprintf(stderr, "%9.1f MB %7.1f MB/s", megabytes, megabytes / seconds);
    if (bytes_ <= total_bytes_) std::fprintf(stderr, " %3d%%", static_cast<int>(100 * bytes_ / total_bytes_));
    std::fputs(end, stderr);
  }

  const bool enabled_;
  const uint64_t total_bytes_;
  const bool on_terminal_ = isatty(STDERR_FILENO) != 0;
  const Clock::time_point start_ = Clock::now();
  Clock::time_point next_print_;
  uint64_t bytes_ = 0;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_PROGRESS_METER_H_
