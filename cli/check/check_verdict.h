// This file defines the result of `lockstep check` for one input, and formats it as text, JSON and JUnit XML.
#ifndef LOCKSTEP_CLI_CHECK_CHECK_VERDICT_H_
#define LOCKSTEP_CLI_CHECK_CHECK_VERDICT_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "spec/linearizability/check.h"
#include "spec/linearizability/report/basis.h"

namespace lockstep::cli {

// The values of CheckStatus are the exit statuses of `check`.
enum class CheckStatus { kHolds = 0, kViolated = 1, kUnusable = 2, kUnknown = 3 };

// Returns the more severe status. A violation outranks an unusable file, which outranks an unknown verdict.
CheckStatus MoreSevere(CheckStatus a, CheckStatus b);

struct FileVerdict {
  struct Anomaly {
    std::string name;
    std::vector<size_t> lines;  // Lists the input line number of each transaction's invocation, in cycle order.
  };

  std::string file;
  CheckStatus status = CheckStatus::kUnusable;
  std::string verdict;  // Examples are "linearizable", "ambiguous" and "error".
  std::string reason;   // States in one line the error, or why there is no definite verdict.
  std::string map;      // If something in the file has no meaning, this is the map to complete.
  std::string format;
  std::string model;
  std::string consistency;  // The consistency level is set only for histories of transactions.
  std::string engine;       // Names the algorithm that produced the verdict. It is empty for a user-defined model.
  size_t keys = 0;
  linearizability::report::Basis basis;
  std::vector<std::string> assumed;
  std::vector<std::string> ignored;
  std::vector<std::string> deciding_options;  // These options would select one interpretation of an ambiguous file.
  std::vector<Anomaly> anomalies;
  std::string explanation;  // The explanation may span several lines.
  std::string jepsen;       // For a set or a counter that did not pass, this says what Jepsen's checkers report.
  std::string statistics;   // Holds the text that --report prints.
  double read_seconds = 0;
  double check_seconds = 0;
  // These lists name consistency levels. They are set if a history of transactions violates the level that was checked.
  std::vector<std::string> strongest_held, weakest_violated, undecided_levels;
};

// Returns the count and the noun in singular or plural, such as "1 key" or "2 keys".
std::string Counted(size_t count, std::string_view noun);

// Returns the name of an algorithm, for FileVerdict::engine.
std::string StageInWords(linearizability::Stage stage);

// Describes the operations that cannot be linearized in the order of their log indices. Returns an empty string if
// there are none, or if the history is not linearizable at all.
std::string LogOrderInWords(const linearizability::History& history, const linearizability::CheckResult& result);

// Returns the name of the algorithm that reached the verdict, its running time, and the time taken to read the file. An
// example for the algorithm named "zones" is "zones 0.4 ms, read 1.2 ms".
std::string Timing(const FileVerdict& verdict);

struct TextOptions {
  size_t name_width = 0;
  bool color = false;
  // If true, several files are being checked, and a passing verdict omits its assumptions.
  bool is_one_of_many = false;
};
std::string AsText(const FileVerdict& verdict, const TextOptions& options);

// Returns the verdict as a JSON object on one line.
std::string AsJson(const FileVerdict& verdict);

// Returns a JUnit XML document with one test case for each verdict. A case passes only if its status is kHolds.
std::string AsJunit(const std::vector<FileVerdict>& verdicts);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_CHECK_VERDICT_H_
