// Infers the write orders that read atomic and causal consistency require (Biswas and Enea, 2019).
//
// If a transaction sees a writer of a key and reads another version of that key, then that version is the later one.
// Under read atomic, a transaction sees those that it read from. Under causal consistency, it sees all from which reads
// and session order lead to it. Neither depends on the version order, so these levels need no search.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VISIBILITY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VISIBILITY_H_

#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/inference.h"

namespace lockstep::linearizability::transactions {

// Adds edges so that the graph has a cycle exactly if `level` is violated, unless the budget runs out.
// Requires: `commits` is a topological order of the graph.
void AddVisibilityEdges(const History& history, Consistency level, const Order& commits, Dependencies& dependencies,
                        Meter& meter);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VISIBILITY_H_
