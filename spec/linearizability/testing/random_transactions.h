// Generates random transaction histories, as EDN text, from a simulated database whose isolation can be weakened.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_

#include <cstdint>
#include <string>

#include "spec/linearizability/testing/random_history.h"

namespace lockstep::linearizability {

struct TransactionShape {
  bool lists = true;  // Selects list-append transactions if true, and read-write registers if false.
  uint32_t transactions = 6;
  uint32_t processes = 3;
  uint32_t keys = 2;             // This many keys are in use at one time.
  uint32_t writes_per_key = 32;  // A key is replaced by a new one after this many writes.
  uint32_t steps_max = 4;
  uint32_t stale_snapshot_percent = 0;  // This percentage of the transactions reads from an outdated snapshot.
  uint32_t stale_read_percent = 0;      // This share of the individual reads sees an earlier state.
  uint32_t unknown_percent = 0;         // This share of the transactions has an unknown outcome. Half of them commit.
  uint32_t dirty_percent = 0;           // This share of the transactions commits but reports a failure.
  uint32_t garbled_percent = 0;         // This share of the reads loses, gains or swaps a write.
  uint32_t torn_percent = 0;  // This share of the commits loses, gains or swaps a write to a key, for all readers.
  // If true, a transaction reads the state as of its invocation, and fails if a key that it writes has changed since.
  bool snapshot_isolation = false;
};

// Returns a random history. It is strictly serializable unless the shape asks for stale, dirty, torn or garbled results
// or for snapshot isolation.
std::string MakeTransactions(const TransactionShape& shape, const Choose& choose);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_RANDOM_TRANSACTIONS_H_
