// Finds a shortest cycle of each kind in a dependency graph, and names and explains it.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CYCLES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CYCLES_H_

#include <vector>

#include "spec/linearizability/history.h"
#include "spec/linearizability/transactions/anomaly.h"
#include "spec/linearizability/transactions/graph.h"

namespace lockstep::linearizability::transactions {

// Returns cycles that `level` forbids, the shortest first, and at least one if there is any. For strict
// serializability, every anomaly's name gets the suffix "-realtime", which claims that its cycle needs a
// real-time edge. So use that level only if the graph without real-time edges has no cycle.
// The levels with sessions likewise add "-process".
std::vector<Anomaly> FindCycles(const History& history, const Graph& graph, Consistency level);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CYCLES_H_
