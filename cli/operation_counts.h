// This file counts the outcomes of client operations over many runs, as rows of a coverage table.
#ifndef LOCKSTEP_CLI_OPERATION_COUNTS_H_
#define LOCKSTEP_CLI_OPERATION_COUNTS_H_

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "cli/coverage_table.h"
#include "sim/run.h"

namespace lockstep::cli {

// Returns the coverage table row that counts `words`, which describe an operation and its response. The row's name is
// the operation's first word, followed by the response without numbers and paths: "create" or "create: is there".
std::string OperationRow(std::string_view words);

class OperationCounts {
 public:
  // Returns a wrapper of `run` that counts each run's client operations. This object must outlive the wrapper.
  sim::Runner Counting(sim::Runner run);
  CoverageSection Section() const;

 private:
  std::mutex mutex_;
  std::map<std::string, CoverageRow> rows_;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_OPERATION_COUNTS_H_
