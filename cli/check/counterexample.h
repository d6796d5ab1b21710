// A counterexample is shown only if it holds under every reading of its file that is still open.
#ifndef LOCKSTEP_CLI_CHECK_COUNTEREXAMPLE_H_
#define LOCKSTEP_CLI_CHECK_COUNTEREXAMPLE_H_

#include <functional>
#include <span>

#include "absl/status/statusor.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/transactions/transaction_check.h"

namespace lockstep::cli {

using Decider = std::function<absl::StatusOr<linearizability::transactions::TransactionResult>(
    const linearizability::format::HistoryFile&, const linearizability::CheckOptions&)>;

// Returns null if the counterexample in *result holds under all `others`, which are the other readings of `source`. It
// may first replace *file and *result with one of those, whose counterexample does. If it finds none, returns a reading
// under which that of *result does not hold.
const linearizability::format::Reading* FindCommonCounterexample(
    const linearizability::format::Source& source, std::span<const linearizability::format::Reading> others,
    linearizability::CheckOptions check, const Decider& decide, linearizability::format::HistoryFile* file,
    linearizability::transactions::TransactionResult* result);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_COUNTEREXAMPLE_H_
