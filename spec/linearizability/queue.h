// Decides in O(n log n) time whether the history of a FIFO queue with distinct elements is linearizable. README.md
// explains why the algorithm is correct.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_QUEUE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_QUEUE_H_

#include <span>

#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability {

// `ids` are the relevant operations of one queue, in ascending order. Returns a linearization, or a set of operations
// that has none. Returns kInapplicable if an element is nil or is enqueued twice, or if a dequeue succeeded without a
// recorded result.
Answer CheckQueue(const History& history, std::span<const OperationId> ids, bool want_order);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_QUEUE_H_
