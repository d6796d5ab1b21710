// Verifies the witness of a pass at any consistency level. The verifier replays the writes in commit order and applies
// the level's definition to each read. It knows nothing of dependency graphs.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_EXECUTION_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_EXECUTION_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/anomaly.h"

namespace lockstep::linearizability::transactions {

struct Execution {
  Order commits;
  // Under snapshot isolation, commits[i] reads the state after the first snapshots[i] commits.
  std::vector<uint32_t> snapshots;
};

// Returns OK only if `execution` proves that the history satisfies `level`. The transactions may only read, write and
// append, and the values written to a register must be unique.
// Errors: FailedPrecondition with what is wrong; ResourceExhausted if the budget runs out, which only read atomic and
// causal consistency spend.
absl::Status VerifyExecution(const History& history, const Semantics& semantics, Consistency level,
                             const Execution& execution, Meter& meter);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_EXECUTION_H_
