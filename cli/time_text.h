// ParseTime parses times that are given on the command line.
#ifndef LOCKSTEP_CLI_TIME_TEXT_H_
#define LOCKSTEP_CLI_TIME_TEXT_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::cli {

// Returns the Unix time in microseconds for a duration before now ("2h", "90m") or for a date in UTC ("2026-12-19
// 03:12:04"). Errors: InvalidArgument.
absl::StatusOr<int64_t> ParseTime(const std::string& text);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_TIME_TEXT_H_
