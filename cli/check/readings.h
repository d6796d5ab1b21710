// A verdict stands only if it is the same under every plausible reading of its file. Challenge tries the others, alone
// and in combination, and finds the option that settles the matter.
#ifndef LOCKSTEP_CLI_CHECK_READINGS_H_
#define LOCKSTEP_CLI_CHECK_READINGS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::cli {

// A Fit says how well a reading suits the data.
struct Fit {
  bool is_vacuous = false;  // If true, no result could have been wrong.
  size_t unwritten = 0;     // This counts the results that nobody wrote.
};

Fit FitOf(const linearizability::History& history, const linearizability::Semantics& semantics);

// A Judgement holds the verdict under one reading, and the doubts that this reading leaves.
struct Judgement {
  linearizability::Verdict verdict;
  std::vector<linearizability::format::Reading> readings;
  Fit fit;
};

struct Doubts {
  std::vector<linearizability::format::Caveat> caveats;
  std::span<const linearizability::format::Reading> readings;
  // This checks the file under another reading. An error other than Internal means that the reading does not fit.
  std::function<absl::StatusOr<Judgement>(const linearizability::format::Reading&)> judge;
  size_t file_bytes = 0;               // Fewer readings of a large file are tried.
  std::vector<uint32_t> needed_lines;  // The operations of the violation were invoked on these lines, if that is known.
  Fit fit;                             // This is the fit of the proposed reading.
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

// Returns `option`, which selects the proposed reading with its `verdict`, and the options of its alternatives. The
// likeliest is first. An option is left out if its reading does not fit the file, or if it leads to a vacuous pass
// although another one leaves something to check.
std::vector<std::string> OptionsFor(const std::string& option, linearizability::Verdict verdict, const Doubts& doubts);
// Returns "A, or B".
std::string InWords(const std::vector<std::string>& options);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_READINGS_H_
