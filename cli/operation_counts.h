// This file counts the outcomes of client operations over many runs, as rows of a coverage table.
#ifndef LOCKSTEP_CLI_OPERATION_COUNTS_H_
#define LOCKSTEP_CLI_OPERATION_COUNTS_H_

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "cli/coverage_table.h"
#include "sim/runner.h"

namespace lockstep::cli {

// Returns the row name for the description of an operation and its response, such as "create" or "create: is there".
// The name is the operation's first word and the response without its variable parts (numbers and paths).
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
