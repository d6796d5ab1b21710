// This file implements `check` for recordings of a real cluster: it verifies that the responses are linearizable.
#ifndef LOCKSTEP_CLI_RECORDING_CHECK_H_
#define LOCKSTEP_CLI_RECORDING_CHECK_H_

#include <cstdint>
#include <string>
#include <vector>

#include "cli/check_verdict.h"

namespace lockstep::cli {

struct RecordingCheckOptions {
  int64_t clock_error_micros = 0;  // The clocks of any two members differ by at most this much.
  std::string keys_file;  // The keys in this optional file, one per line, are shown by name instead of by hash.
  std::string salt;       // The salt must be the one with which the members hashed their keys.
  bool quiet = false;
};

// Checks the recordings and, unless `quiet` is set, prints the contradictions and the verdict. Errors are not printed;
// they are returned with the status kUnusable.
FileVerdict JudgeRecordings(const std::vector<std::string>& paths, const RecordingCheckOptions& options);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_RECORDING_CHECK_H_
