#include "spec/linearizability/report/basis.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/access.h"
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

bool NoReadCouldFail(const History& history, const Semantics& semantics) {
  using K = OperationKind;
  std::vector<Position> changed_by(history.key_count(), kNever);
  std::vector<uint32_t> users(history.key_count());
  bool has_results = false;
  for (const Operation& op : history.operations()) {
    if (RelevanceOf(semantics, op) != Relevance::kDefinite) continue;
    if (op.kind == K::kRange || op.kind == K::kDeleteRange) return false;
    if (op.kind == K::kTransaction) {
      // Even concurrent transactions can contradict each other, if they share a key.
      const Transaction& transaction = history.TransactionOf(op);
      if (!transaction.guards.empty()) return false;
      for (const TransactionStep& step : transaction.then) {
        if (step.kind == K::kRange || step.kind == K::kDeleteRange || users[step.key]++ != 0) return false;
        has_results = has_results || step.kind == K::kRead;
      }
      continue;
    }
    const bool reads = op.kind == K::kRead;
    const bool compares =
        op.kind == K::kCompareAndSet || op.kind == K::kAcquire || op.kind == K::kRenew || op.kind == K::kDequeue;
    if ((reads && changed_by[op.key] < op.invoke) || (compares && users[op.key] != 0)) return false;
    has_results = has_results || reads || compares;
    const bool shows_change = reads ? op.result != InitialOf(semantics, op.key) : op.outcome == Outcome::kOk;
    if (shows_change) changed_by[op.key] = std::min(changed_by[op.key], op.complete);
    users[op.key] += shows_change;
  }
  return has_results;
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
