// These functions convert a recorded incident into a scenario file for the simulator (`replay --scenario=FILE`).
#ifndef LOCKSTEP_CLI_RECORDING_SCENARIO_H_
#define LOCKSTEP_CLI_RECORDING_SCENARIO_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace lockstep::cli {

// Writes a simulator scenario to `file`. The scenario is built from what the recordings in `paths` show in a window of
// `seconds` around `micros` (Unix time), and starts with a comment that lists the recorded events. Returns the lines of
// that comment which say whether the file is a regression test. Errors: those of sim::Schedules::Write; Unavailable if
// the file cannot be written.
absl::StatusOr<std::string> WriteScenario(const std::vector<std::string>& paths, int64_t micros, double seconds,
                                          const std::string& file);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_RECORDING_SCENARIO_H_
