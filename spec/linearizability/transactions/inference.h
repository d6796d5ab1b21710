// Infers the dependencies between transactions from what they read, as Elle does (Kingsbury and Alvaro, 2020).
//
// Every written value must be unique for its key, so that a read identifies its writer. A read of a list also shows the
// order of all earlier writes. A read of a register shows that order only where the reader then wrote the key.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_INFERENCE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_INFERENCE_H_

#include <span>
#include <string>
#include <vector>

#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/anomaly.h"
#include "spec/linearizability/transactions/graph.h"

namespace lockstep::linearizability::transactions {

// A Chain is a run of consecutive versions of one key. No other write can come between them.
struct Chain {
  OperationId first = 0;
  OperationId last = 0;
  std::vector<OperationId> readers;  // These transactions read the version of the key that `last` wrote.
};

// UnorderedChains holds one key's runs of consecutive versions (chains) whose relative order no read reveals.
struct UnorderedChains {
  Key key = 0;
  std::vector<Chain> chains;
};

// A ReadFrom says whose version of a key a transaction read.
struct ReadFrom {
  Key key = 0;
  OperationId writer = kNobody;
};

struct Dependencies {
  // If this is not empty, it explains why no dependencies can be inferred, and the other fields are meaningless.
  std::string obstacle;
  // Holds one anomaly of each kind that is detectable without a dependency cycle, such as an aborted read. The graph is
  // built only if there is no such anomaly.
  std::vector<Anomaly> anomalies;
  // Is true for each operation that succeeded, or whose outcome is unknown and one of whose writes was read.
  std::vector<bool> committed;
  Graph graph;
  std::vector<UnorderedChains> unordered;
  // Lists the reads of each transaction in order of key, but only for read atomic and causal consistency.
  std::vector<std::vector<ReadFrom>> reads;
};

// Returns the steps of a transaction. Any other operation is one step, which is stored in `single`.
std::span<const TransactionStep> StepsOf(const History& history, OperationId id, TransactionStep* single);

// Infers the dependencies that `level` needs, except for real-time and session edges. Throws std::bad_alloc if the
// memory budget is exhausted. Requires: Validate accepts the history.
Dependencies InferDependencies(const History& history, const Semantics& semantics, Consistency level, Meter& meter);

// Adds edges from each committed transaction to all that were invoked after it completed.
void AddRealTimeEdges(const History& history, Dependencies& dependencies);

// Adds an edge to each committed transaction from the last one that its process had completed successfully.
void AddSessionEdges(const History& history, Dependencies& dependencies);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_INFERENCE_H_
