// PageContent is what a page shows besides the operations and the verdict's evidence. It is independent of file
// formats.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_PAGE_CONTENT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_PAGE_CONTENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "spec/linearizability/history.h"
#include "spec/linearizability/impasse.h"

namespace lockstep::linearizability::report {

// Of a longer history, a page draws only this many operations, around the violation.
inline constexpr size_t kPageOperationsMax = 2'000'000;

// A CycleLink describes a transaction of a dependency cycle, and its link to the next one.
struct CycleLink {
  std::vector<std::string> steps;
  std::string label;
  int64_t from_step = 0;
  int64_t to_step = 0;
};

struct PageContent {
  std::string title;
  std::string verdict;  // Replaces the words of the result's verdict, if set.
  std::vector<std::string> facts;
  std::vector<std::string> assumed;
  std::vector<ReportLine> why;
  std::vector<std::pair<Position, std::string>> notes;
  std::span<const int64_t> times;  // These are as in HistoryFile.
  int64_t time_unit_ns = 1;
  std::vector<OperationId> cycle;
  std::vector<CycleLink> links;
  std::optional<DescribedImpasse> longest;
  Labeler label;                  // If set, the operations are placeholders, and this names them.
  std::string actor = "process";  // This word precedes the number of a process.
  size_t operations_max = kPageOperationsMax;
};

}  // namespace lockstep::linearizability::report

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_PAGE_CONTENT_H_
