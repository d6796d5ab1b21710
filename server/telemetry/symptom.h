// A Symptom logs one kind of trouble: once it is more than a few outliers, again at growing intervals while it lasts,
// and once more when it is over.
#ifndef LOCKSTEP_SERVER_TELEMETRY_SYMPTOM_H_
#define LOCKSTEP_SERVER_TELEMETRY_SYMPTOM_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/timing/episode.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Formats a duration for a log line, as in "1.250s".
std::string SecondsText(int64_t micros);

class Symptom {
 public:
  using Fields = std::vector<LogLines::Field>;

  // `log` and `message` must outlive this object. `subject` is part of every line.
  Symptom(const LogLines& log, int64_t unit_micros, const char* message, Fields subject = {})
      : log_(log), unit_micros_(unit_micros), message_(message), subject_(std::move(subject)) {}

  // Records trouble between the two times, of which the second is the present. If a line is due, `describe` returns
  // its fields.
  template <typename Describe>
  void Observe(int64_t from_micros, int64_t now_micros, const Describe& describe) {
    if (Add(from_micros, now_micros)) Warn(describe());
  }
  // Logs the recovery if it is due. Call this periodically.
  void Poll(int64_t now_micros);

 private:
  // Returns true if a line is due.
  bool Add(int64_t from_micros, int64_t now_micros);
  void Warn(Fields fields) const;

  const LogLines& log_;
  const int64_t unit_micros_;
  const char* const message_;
  const Fields subject_;
  std::optional<runtime::Episode> episode_;
  std::optional<int64_t> next_line_micros_;  // This is set once the episode has been logged.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_SYMPTOM_H_
