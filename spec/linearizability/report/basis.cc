#include "spec/linearizability/report/basis.h"

#include "absl/strings/str_cat.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::report {

Basis BasisOf(const History& history, const Semantics& semantics) {
  using K = OperationKind;
  Basis basis;
  const auto count_result = [&basis](K kind, Value result) {
    if (kind == K::kRead || kind == K::kRange || kind == K::kDequeue) {
      ++(result == kUnknownValue ? basis.missing_results : basis.results);
    } else if (kind == K::kCompareAndSet || kind == K::kAcquire || kind == K::kRenew) {
      ++basis.results;  // The result of a compare-and-set, acquire or renew is its success or failure.
    }
  };
  for (const Operation& op : history.operations()) {
    basis.Count(op.outcome);
    const bool lacks_result = op.outcome == Outcome::kOk && op.result == kUnknownValue;
    if (RelevanceOf(semantics, op) != Relevance::kDefinite && !lacks_result) continue;
    count_result(op.kind, op.result);
    if (op.kind != K::kTransaction) continue;
    const Transaction& transaction = history.TransactionOf(op);
    if (transaction.taken != Transaction::Branch::kNotTold) ++basis.results;
    const bool took_else = transaction.taken == Transaction::Branch::kOtherwise;
    for (const TransactionStep& step : took_else ? transaction.otherwise : transaction.then) {
      count_result(step.kind, step.result);
    }
  }
  return basis;
}

std::string WhyVacuous(const Basis& basis) {
  if (basis.succeeded == 0) return "no operation succeeded";
  if (basis.results == 0 && basis.missing_results != 0) return "no successful read has a recorded result";
  return basis.results == 0 ? "no operation returned a result that could be wrong" : "";
}

std::string InWords(const Basis& basis) {
  std::string text =
      absl::StrCat("rests on ", basis.succeeded, " successful operation", basis.succeeded == 1 ? "" : "s", " and ",
                   basis.results, " result", basis.results == 1 ? "" : "s");
  if (basis.failed != 0) absl::StrAppend(&text, "; ", basis.failed, " failed");
  if (basis.unknown != 0) absl::StrAppend(&text, "; ", basis.unknown, " of unknown outcome");
  if (basis.missing_results != 0) absl::StrAppend(&text, "; ", basis.missing_results, " results are missing");
  return text;
}

}  // namespace lockstep::linearizability::report
