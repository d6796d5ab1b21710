// Random transaction histories, as EDN text, from a simulated database whose isolation can be weakened.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_

#include <cstdint>
#include <string>

#include "spec/linearizability/testing/random_history.h"

namespace lockstep::linearizability {

struct TransactionShape {
  bool lists = true;  // List-append transactions, or else read-write registers.
  uint32_t transactions = 6;
  uint32_t processes = 3;
  uint32_t keys = 2;             // Number of keys in use at one time.
  uint32_t writes_per_key = 32;  // A key is replaced by a new one after this many writes.
  uint32_t steps_max = 4;
  uint32_t stale_snapshot_percent = 0;  // Transactions that read an earlier state.
  uint32_t stale_read_percent = 0;      // Single reads that see an earlier state.
  uint32_t unknown_percent = 0;         // Transactions of unknown outcome. Half of them commit.
  uint32_t dirty_percent = 0;           // Transactions that commit and report a failure.
};

// Without stale and dirty transactions, the history is strictly serializable.
std::string MakeTransactions(const TransactionShape& shape, const Choose& choose);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_
