// RestoreProgress logs the progress of a restore: once when a step begins, and then about once a second.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_PROGRESS_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_PROGRESS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/clock.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class RestoreProgress {
 public:
  // `clock` and `log` must outlive this object.
  RestoreProgress(const runtime::Clock& clock, const LogLines& log) : clock_(clock), log_(log) {}

  // Reports that `step`, a string literal, has handled `bytes` of at most `total_bytes`. A total of 0 means that the
  // total is unknown.
  void Report(std::string_view step, uint64_t bytes, uint64_t total_bytes = 0) {
    const int64_t now = clock_.ReadMonotonic().micros;
    int64_t& next = next_micros_.try_emplace(step, now).first->second;
    if (now < next) return;
    next = now + kIntervalMicros;
    std::vector<LogLines::Field> fields = {{"step", std::string(step)}, {"bytes", std::to_string(bytes)}};
    if (total_bytes > 0 && bytes <= total_bytes) {
      fields.emplace_back("total-bytes", std::to_string(total_bytes));
      fields.emplace_back("percent", std::to_string(bytes * 100 / total_bytes));
    }
    log_.Write(LogLevel::kInfo, "restore progress", fields);
  }

 private:
  static constexpr int64_t kIntervalMicros = 1'000'000;

  const runtime::Clock& clock_;
  const LogLines& log_;
  std::map<std::string_view, int64_t> next_micros_;  // Maps each step to the time of its next log line.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_RESTORE_PROGRESS_H_
