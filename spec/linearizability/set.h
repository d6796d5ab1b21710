// CheckSet decides whether the history of a set that only grows is linearizable, without a search. README.md explains
// why the algorithm is correct.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_SET_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_SET_H_

#include <span>

#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability {

// Returns a linearization of `ids`, the relevant operations of one set in ascending order, or a conflict of at most
// three operations. Cost: O(n log n), plus the sizes of the distinct results.
Answer CheckSet(const History& history, std::span<const OperationId> ids);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_SET_H_
