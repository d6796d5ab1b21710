// Checks a history of list-append or read-write-register transactions against a consistency level.
//
// If all written values are unique, the verdict comes from the dependency graph. Otherwise, or if the search for
// a version order runs out of budget, the general linearizability search takes over and treats each transaction
// as one atomic operation. Its success proves the weaker levels too, but its failure refutes only the
// serializable ones. Either way, a pass is returned only after a verifier has accepted its witness.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_TRANSACTION_CHECK_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_TRANSACTION_CHECK_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/transactions/anomaly.h"

namespace lockstep::linearizability::transactions {

struct TransactionResult {
  // Verdict::kLinearizable means that the consistency level holds. If the dependency graph refutes the level, the
  // conflict reported in `check` lists the transactions of the first anomaly; that list is not a certificate that
  // can be checked by itself. `check` holds serial orders of the transactions only for strict serializability.
  CheckResult check;
  std::vector<Anomaly> anomalies;
  std::string fallback;  // Explains why the dependency graph gave no verdict. It is empty if the graph gave one.
};

// Returns true if the history's model has transactions.
bool SupportsTransactions(const Semantics& semantics);

// Checks the history against a consistency level. Returns the errors of Check, and InvalidArgument if
// SupportsTransactions is false.
absl::StatusOr<TransactionResult> CheckTransactions(const History& history, const CheckOptions& options,
                                                    Consistency level = Consistency::kStrictSerializable);

// The levels are only partially ordered, so each list of a LevelSurvey can have several entries.
struct LevelSurvey {
  std::vector<Consistency> strongest_held;
  std::vector<Consistency> weakest_violated;
  std::vector<Consistency> undecided;
};

// Checks all levels that are not stronger than `checked`, whose verdict is known, with the dependency graph. They
// share the budget equally.
// Requires: CheckTransactions accepts the history. Errors: Internal if the verifier rejects a witness.
absl::StatusOr<LevelSurvey> SurveyLevels(const History& history, const CheckOptions& options, Consistency checked,
                                         Verdict verdict);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_TRANSACTION_CHECK_H_
