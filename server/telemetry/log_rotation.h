// LogRotation holds the settings of --log-rotation-config-json.
#ifndef LOCKSTEP_SERVER_TELEMETRY_LOG_ROTATION_H_
#define LOCKSTEP_SERVER_TELEMETRY_LOG_ROTATION_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::server {

struct LogRotation {
  uint64_t bytes_max = 0;   // A file is rotated at this size.
  int64_t days_max = 0;     // Files older than this are removed. Zero means no limit.
  size_t files_max = 0;     // At most this many rotated files are kept. Zero means no limit.
  bool local_time = false;  // If true, the names of rotated files use the local time, and not UTC.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_LOG_ROTATION_H_
