// This file collects the metrics that Linux reports about this process. The simulator does not run it.
#include "server/telemetry/process_metrics.h"

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>

#include "server/telemetry/metrics.h"

namespace lockstep::server {
namespace {

// Static initialization runs before main, so this is the time at which the process started.
const std::time_t kStartTime = std::time(nullptr);

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

int CountOpenFiles() {
  DIR* directory = opendir("/proc/self/fd");
  if (directory == nullptr) return 0;
  int count = 0;
  while (readdir(directory) != nullptr) ++count;
  closedir(directory);
  return count - 3;  // The listing includes ".", ".." and the descriptor that reads it.
}

}  // namespace

FileUsage ReadFileUsage() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return {CountOpenFiles(), static_cast<int64_t>(std::min<rlim_t>(files.rlim_cur, INT32_MAX))};
}

void MetricsText::AddProcess() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  uint64_t pages = 0;
  uint64_t resident = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident;
  const auto page_bytes = static_cast<double>(sysconf(_SC_PAGESIZE));
  const FileUsage files = ReadFileUsage();
  Counter("process_cpu_seconds_total", "User and system CPU time, in seconds.",
          Seconds(usage.ru_utime) + Seconds(usage.ru_stime));
  Gauge("process_start_time_seconds", "When this process started, in seconds since the Unix epoch.",
        static_cast<double>(kStartTime));
  Gauge("process_resident_memory_bytes", "Resident memory size, in bytes.", static_cast<double>(resident) * page_bytes);
  Gauge("process_virtual_memory_bytes", "Virtual memory size, in bytes.", static_cast<double>(pages) * page_bytes);
  Gauge("process_open_fds", "Open files and connections.", static_cast<double>(files.open.value_or(0)));
  Gauge("process_max_fds", "Maximum number of open file descriptors.", static_cast<double>(files.limit.value_or(0)));
}

}  // namespace lockstep::server
