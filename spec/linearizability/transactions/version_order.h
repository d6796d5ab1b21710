// Searches for a version order (for each key, the sequence in which its writes took effect) under which the
// dependency graph has no forbidden cycle.
//
// The reads reveal only parts of a version order. Each part is a chain: a run of consecutive versions of one key
// (Chain in inference.h). The search must decide, for two chains of the same key, which one comes first.
//
// It sorts the graph topologically, and examines the chains that overlap in the sorted sequence. If putting chain A
// before chain B would close a cycle, then B must precede A, and the search adds the edges that follow from that.
// This is the pruning of Cobra and PolySI. chain_search.h decides the pairs that remain. The problem is NP-complete,
// so the search is bounded by a budget.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VERSION_ORDER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VERSION_ORDER_H_

#include <cstdint>
#include <vector>

#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/inference.h"

namespace lockstep::linearizability::transactions {

struct VersionOrderOptions {
  // Snapshot isolation allows cycles that have two adjacent anti-dependencies. The search then orders the start and
  // the commit of each transaction separately.
  bool snapshots = false;
  bool may_choose = true;  // If false, the search makes no guesses and stops once no more edges are forced.
};

struct VersionOrder {
  enum class Result : uint8_t {
    kFound,      // `commits` holds a commit order that explains every read.
    kCycle,      // The graph, with the forced edges that were added to it, has a forbidden cycle.
    kNone,       // Every possible version order leads to a forbidden cycle.
    kUndecided,  // The budget ran out, or a guess was needed and `may_choose` is false.
  };
  Result result = Result::kUndecided;
  Order commits;
  std::vector<uint32_t> snapshots;    // This many commits precede the start of each transaction in `commits`.
  std::vector<OperationId> culprits;  // For kNone, these two transactions wrote one key and fit in neither order.
};

// Searches for a version order, and adds the forced edges to dependencies.graph. Throws std::bad_alloc if the memory
// budget is exhausted.
VersionOrder FindVersionOrder(const History& history, Dependencies& dependencies, const VersionOrderOptions& options,
                              Meter& meter);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_VERSION_ORDER_H_
