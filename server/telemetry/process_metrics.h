// This file reads how many file descriptors this process uses.
#ifndef LOCKSTEP_SERVER_TELEMETRY_PROCESS_METRICS_H_
#define LOCKSTEP_SERVER_TELEMETRY_PROCESS_METRICS_H_

#include <cstdint>
#include <optional>

namespace lockstep::server {

struct FileUsage {
  std::optional<int64_t> open;
  std::optional<int64_t> limit;
};

FileUsage ReadFileUsage();

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_PROCESS_METRICS_H_
