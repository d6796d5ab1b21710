// Log lines for operators and their tools: JSON with a level, one object per line, on standard error or where
// --log-outputs says.
//
// Events that others can cause as often as they like (a scanner at the port, a peer that is down) go through
// SeldomLines, so that they cannot fill a disk.
//
// Warnings and errors also go into the member's recording, which anyone who reaches a port can download. So whatever
// comes from a client, from keys and values, or from a secret belongs in a private field, and never in the message.
#ifndef LOCKSTEP_SERVER_TELEMETRY_LOG_LINES_H_
#define LOCKSTEP_SERVER_TELEMETRY_LOG_LINES_H_

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/timing/recorded_notes.h"

namespace lockstep::server {

enum class LogLevel : uint8_t { kDebug, kInfo, kWarn, kError };

// Errors: InvalidArgument: there is no such level.
absl::StatusOr<LogLevel> ParseLogLevel(const std::string& text);

class LogLines {
 public:
  struct Field {
    std::string_view name;
    std::string value;
    bool is_private = false;  // Recordings omit the field.
  };
  static Field Private(std::string_view name, std::string value) { return {name, std::move(value), true}; }

  // Gets each line with its end, to be written in one piece, so that lines of several processes do not mix.
  using Output = std::function<void(std::string_view line)>;

  // Lines below `least` are left out. Without `output` they go to standard error.
  explicit LogLines(LogLevel least, Output output = nullptr);

  void Debug(std::string_view what, std::initializer_list<Field> fields = {}) const;
  void Info(std::string_view what, std::initializer_list<Field> fields = {}) const;
  void Warn(std::string_view what, std::initializer_list<Field> fields = {}) const;
  void Error(std::string_view what, std::initializer_list<Field> fields = {}) const;
  void Write(LogLevel level, std::string_view what, const std::vector<Field>& fields) const;

  // Returns the warnings and errors since the last call, whatever the level is. Of very many, the last note counts the
  // rest. Any thread may call it.
  std::vector<runtime::LogNote> TakeNotes() const;

 private:
  class Notes;

  const LogLevel least_;
  const Output output_;
  const std::shared_ptr<Notes> notes_;
};

// Which of many equal events are told: each once in kMicros, and of one kind no more than kSubjectsMax in that time.
class EventLimiter {
 public:
  static constexpr int64_t kMicros = 60'000'000;
  static constexpr size_t kSubjectsMax = 32;

  struct Admission {
    bool as_others = false;  // There are too many to be told one by one: this line stands for them.
    uint64_t left_out = 0;   // Equal events since the last line.
  };
  // Nothing: the event is not to be told, but counted. Two are equal if `what` and `details` are.
  std::optional<Admission> Admit(std::string_view what, std::string_view details, int64_t now_micros);

 private:
  struct Subject {
    int64_t told_micros = 0;
    uint64_t left_out = 0;
  };
  struct Kind {
    std::map<std::string, Subject, std::less<>> subjects;
    std::optional<Subject> others;
  };

  std::map<std::string, Kind, std::less<>> kinds_;
};

// Lines of which many equal ones may come: a number that changes each time has no place in them. The first field says
// of whom a line is. How many equal ones were left out before it is in the field "left-out".
class SeldomLines {
 public:
  // Both outlive this object.
  SeldomLines(const LogLines& log, const runtime::Clock& clock) : log_(log), clock_(clock) {}

  // Return whether the line was written. Require: `fields` is not empty.
  bool Info(std::string_view what, std::vector<LogLines::Field> fields) {
    return Write(LogLevel::kInfo, what, std::move(fields));
  }
  bool Warn(std::string_view what, std::vector<LogLines::Field> fields) {
    return Write(LogLevel::kWarn, what, std::move(fields));
  }

 private:
  bool Write(LogLevel level, std::string_view what, std::vector<LogLines::Field> fields);

  const LogLines& log_;
  const runtime::Clock& clock_;
  EventLimiter limiter_;
};

// The line as it is written, without its end.
std::string LogLine(LogLevel level, int64_t wall_millis, std::string_view what,
                    const std::vector<LogLines::Field>& fields);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_LOG_LINES_H_
