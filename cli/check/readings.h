// Where a format leaves a default open, such as the initial value, a verdict stands only if it is the same under each
// choice. Challenge tries the others, alone and in combination. No reading gives a field another role.
#ifndef LOCKSTEP_CLI_CHECK_READINGS_H_
#define LOCKSTEP_CLI_CHECK_READINGS_H_

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::cli {

// A Judgement holds the verdict under one reading, and the doubts that this reading leaves.
struct Judgement {
  linearizability::Verdict verdict;
  std::vector<linearizability::format::Reading> readings;
};

struct Doubts {
  std::vector<linearizability::format::Caveat> caveats;
  std::span<const linearizability::format::Reading> readings;
  // This checks the file under another reading. An error other than Internal means that the reading does not fit.
  std::function<absl::StatusOr<Judgement>(const linearizability::format::Reading&)> judge;
  size_t file_bytes = 0;  // Fewer readings of a large file are tried.
};

struct Objection {
  std::string reason;  // This is empty if the verdict stands.
  std::vector<std::string> options;
  bool is_ambiguous = false;  // If true, another reading has another verdict.
  // If the verdict stands, it is also that of these readings. Each has the `option` of the doubt that leads to it.
  std::vector<linearizability::format::Reading> agreeing;
};

// Returns why the definite `verdict` does not stand. `words` names a verdict. Errors: Internal, from the judge.
absl::StatusOr<Objection> Challenge(linearizability::Verdict verdict, const Doubts& doubts,
                                    const std::function<std::string(linearizability::Verdict)>& words);

// Returns `option`, which selects the default, and the options of its alternatives.
std::vector<std::string> OptionsFor(const std::string& option, const Doubts& doubts);
// Returns "A, or B".
std::string InWords(const std::vector<std::string>& options);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_READINGS_H_
