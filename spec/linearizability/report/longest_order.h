// LongestOrder shows how far the history of a failing register can be explained.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_LONGEST_ORDER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_LONGEST_ORDER_H_

#include <optional>

#include "spec/linearizability/check.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/impasse.h"

namespace lockstep::linearizability::report {

// Returns an order of the conflict's register that explains as many responses as possible, from the first one on.
// Returns nullopt if the conflict is not that of one register, or if the order is too hard to find.
std::optional<DescribedImpasse> LongestOrder(const History& history, const Semantics& semantics,
                                             const CheckResult& result);

}  // namespace lockstep::linearizability::report

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_LONGEST_ORDER_H_
