#include "server/telemetry/log_lines.h"

#include <time.h>
#include <unistd.h>

#include <array>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace lockstep::server {
namespace {

constexpr std::array<std::string_view, 4> kNames = {"debug", "info", "warn", "error"};

void AppendQuoted(std::string_view text, std::string& line) {
  line += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      line += '\\';
      line += c;
    } else if (static_cast<unsigned char>(c) < 0x20) {
      absl::StrAppendFormat(&line, "\\u%04x", static_cast<int>(c));
    } else {
      line += c;
    }
  }
  line += '"';
}

void WriteToStandardError(std::string_view line) {
  // Nothing can be done if it fails.
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line.data(), line.size());
}

}  // namespace

absl::StatusOr<LogLevel> ParseLogLevel(const std::string& text) {
  for (size_t i = 0; i < kNames.size(); ++i) {
    if (kNames[i] == text) return static_cast<LogLevel>(i);
  }
  // etcd's, for what is worse than an error.
  if (text == "dpanic" || text == "panic" || text == "fatal") return LogLevel::kError;
  return absl::InvalidArgumentError(absl::StrCat("--log-level: '", text, "' is none of debug, info, warn, error"));
}

std::string LogLine(LogLevel level, int64_t wall_millis, std::string_view what,
                    const std::vector<LogLines::Field>& fields) {
  std::string line = R"({"level":)";
  AppendQuoted(kNames[static_cast<size_t>(level)], line);
  const time_t seconds = wall_millis / 1000;
  tm parts{};
  gmtime_r(&seconds, &parts);
  absl::StrAppendFormat(&line, R"(,"ts":"%04d-%02d-%02dT%02d:%02d:%02d.%03dZ","msg":)", parts.tm_year + 1900,
                        parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
                        static_cast<int>(wall_millis % 1000));
  AppendQuoted(what, line);
  for (const LogLines::Field& field : fields) {
    line += ',';
    AppendQuoted(field.name, line);
    line += ':';
    AppendQuoted(field.value, line);
  }
  line += '}';
  return line;
}

// Notes passes warnings and errors from any thread to the one that records them.
class LogLines::Notes {
 public:
  void Add(bool is_error, std::string_view what, const std::vector<Field>& fields) {
    constexpr size_t kNotesMax = 256;
    const std::lock_guard lock(mutex_);
    if (notes_.size() == kNotesMax) {
      ++left_out_;
      return;
    }
    std::string& details = notes_.emplace_back(is_error, std::string(what)).details;
    for (const Field& field : fields) {
      if (!field.is_private) details.append(details.empty() ? "" : "; ").append(field.name).append(": " + field.value);
    }
  }

  std::vector<runtime::LogNote> Take() {
    const std::lock_guard lock(mutex_);
    if (left_out_ > 0) notes_.push_back(runtime::LogNote::ForLeftOut(std::exchange(left_out_, 0)));
    return std::exchange(notes_, {});
  }

 private:
  std::mutex mutex_;  // Guards the other members.
  std::vector<runtime::LogNote> notes_;
  uint64_t left_out_ = 0;
};

LogLines::LogLines(LogLevel least, Output output)
    : least_(least),
      output_(output != nullptr ? std::move(output) : WriteToStandardError),
      notes_(std::make_shared<Notes>()) {}

std::vector<runtime::LogNote> LogLines::TakeNotes() const { return notes_->Take(); }

void LogLines::Debug(std::string_view what, std::initializer_list<Field> fields) const {
  Write(LogLevel::kDebug, what, fields);
}
void LogLines::Info(std::string_view what, std::initializer_list<Field> fields) const {
  Write(LogLevel::kInfo, what, fields);
}
void LogLines::Warn(std::string_view what, std::initializer_list<Field> fields) const {
  Write(LogLevel::kWarn, what, fields);
}
void LogLines::Error(std::string_view what, std::initializer_list<Field> fields) const {
  Write(LogLevel::kError, what, fields);
}

void LogLines::Write(LogLevel level, std::string_view what, const std::vector<Field>& fields) const {
  if (level >= LogLevel::kWarn) notes_->Add(level == LogLevel::kError, what, fields);
  if (level < least_) return;
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  output_(LogLine(level, static_cast<int64_t>(now.tv_sec) * 1000 + now.tv_nsec / 1'000'000, what, fields) + "\n");
}

std::optional<EventLimiter::Admission> EventLimiter::Admit(std::string_view what, std::string_view details,
                                                           int64_t now_micros) {
  const auto is_old = [now_micros](const Subject& subject) { return now_micros - subject.told_micros >= kMicros; };
  Kind& kind = kinds_.try_emplace(std::string(what)).first->second;
  const auto known = kind.subjects.find(details);
  if (known != kind.subjects.end()) {
    Subject& subject = known->second;
    if (!is_old(subject)) {
      ++subject.left_out;
      return std::nullopt;
    }
    return Admission{.left_out = std::exchange(subject, {.told_micros = now_micros}).left_out};
  }
  // Whoever has been quiet for long makes room.
  std::erase_if(kind.subjects, [&is_old](const auto& entry) { return is_old(entry.second); });
  if (kind.subjects.size() < kSubjectsMax) {
    kind.subjects[std::string(details)] = {.told_micros = now_micros};
    return Admission{};
  }
  if (kind.others.has_value() && !is_old(*kind.others)) {
    ++kind.others->left_out;
    return std::nullopt;
  }
  const uint64_t left_out = kind.others.value_or(Subject{}).left_out;
  kind.others = {.told_micros = now_micros};
  return Admission{.as_others = true, .left_out = left_out};
}

bool SeldomLines::Write(LogLevel level, std::string_view what, std::vector<LogLines::Field> fields) {
  std::string details;
  for (const LogLines::Field& field : fields) absl::StrAppend(&details, field.value, "\n");
  const auto told = limiter_.Admit(what, details, clock_.ReadMonotonic().micros);
  if (!told.has_value()) return false;
  if (told->as_others) absl::StrAppend(&fields.front().value, " and others");
  if (told->left_out > 0) fields.emplace_back("left-out", absl::StrCat(told->left_out));
  log_.Write(level, what, fields);
  return true;
}

}  // namespace lockstep::server
