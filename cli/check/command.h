// This file declares the command line of the history checker, which `lockstep check` and `lockstep-check` share.
#ifndef LOCKSTEP_CLI_CHECK_COMMAND_H_
#define LOCKSTEP_CLI_CHECK_COMMAND_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/check/check_verdict.h"

namespace lockstep::cli {

struct RecordingCheckOptions {
  std::optional<int64_t> clock_error_micros;  // The clocks of any two members differ by at most this much.
  std::string keys_file;  // The keys in this optional file, one per line, are shown by name instead of by hash.
  std::string salt;       // The salt must be the one with which the members hashed their keys.
  bool quiet = false;
};

// A RecordingChecker handles the recordings of cluster members, which only a program that links the server can read.
struct RecordingChecker {
  bool (*is_recording)(const std::string& path);
  FileVerdict (*judge)(const std::vector<std::string>& paths, const RecordingCheckOptions& options);
};

// Runs the command and returns its exit status. If `recordings` is null, it reads only histories.
int RunCheckCommand(int argc, char** argv, const RecordingChecker* recordings = nullptr);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_COMMAND_H_
