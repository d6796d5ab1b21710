// MakePage draws an OwnHistory (own_history.h) as `lockstep check --html` draws a file.
//
//     std::ofstream("history.html") << MakePage(history, verdict);
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_OWN_PAGE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_OWN_PAGE_H_

#include <span>
#include <string>
#include <string_view>

#include "spec/linearizability/own_history.h"

namespace lockstep::linearizability {
namespace internal {

// Implements MakePage. `keys` is empty, or has the key of each span.
std::string DrawSpans(std::span<const Span> spans, std::span<const std::string> keys, Verdict verdict,
                      const OwnReport& own, std::string_view title);

}  // namespace internal

// Returns a self-contained HTML page. It opens at the violation, and shows the states along the longest order that
// works. Requires: Check returned `verdict` for `history` as it is now.
template <typename State, typename Operation, typename Result>
std::string MakePage(const OwnHistory<State, Operation, Result>& history, const OwnVerdict& verdict,
                     std::string_view title = "history") {
  return internal::DrawSpans(history.spans(), history.Keys(), verdict.verdict, history.Report(verdict), title);
}

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_OWN_PAGE_H_
