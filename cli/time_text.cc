#include "cli/time_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace lockstep::cli {

absl::StatusOr<int64_t> ParseTime(const std::string& text) {
  // Abseil accepts infinite times, and callers add to the result.
  const auto micros = [](absl::Time t) { return std::clamp(absl::ToUnixMicros(t), INT64_MIN / 2, INT64_MAX / 2); };
  absl::Duration ago;
  if (absl::ParseDuration(text, &ago)) return micros(absl::Now() - ago);
  absl::Time time;
  std::string ignored;
  for (const char* format : {"%Y-%m-%d %H:%M:%E*S", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%d"}) {
    if (absl::ParseTime(format, text, &time, &ignored)) return micros(time);
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", text, "' is not a valid time: expected 2h, 90m or \"2026-12-19 03:12:04\", in UTC"));
}

}  // namespace lockstep::cli
