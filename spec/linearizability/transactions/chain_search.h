// Searches for an order of a graph's points in which no two chains of versions of one key overlap.
//
// The search learns clauses from conflicts, as a SAT solver does. A variable says which of two chains comes first, and
// exists only once they have overlapped. A conflict is a cycle, and its clause rules out the guesses on that cycle.
// Backtracking keeps the order of the points, so the parts of a long history that are solved stay solved.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CHAIN_SEARCH_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CHAIN_SEARCH_H_

#include <cstdint>
#include <vector>

#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/point_order.h"

namespace lockstep::linearizability::transactions {

// Chain A precedes chain B if A's last commit precedes B's first start, and A's readers start before B's first commit.
struct ChainPoints {
  Key key = 0;
  uint32_t first_start = 0;
  uint32_t first_commit = 0;
  uint32_t last_commit = 0;
  std::vector<uint32_t> reader_starts;
};

struct ChainSearchResult {
  Decision decision = Decision::kExhausted;
  std::vector<uint32_t>
      culprits;  // If no order exists, these are the first commits of two chains that fit neither way.
};

// Rearranges `order`. The decision is kLinearizable if no chains overlap any more. Throws std::bad_alloc if the memory
// budget is exhausted.
ChainSearchResult SeparateChains(const std::vector<ChainPoints>& chains, PointOrder& order, Meter& meter);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_CHAIN_SEARCH_H_
