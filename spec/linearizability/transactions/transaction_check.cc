#include "spec/linearizability/transactions/transaction_check.h"

#include <algorithm>
#include <memory>
#include <new>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/model_check.h"
#include "spec/linearizability/transactions/cycles.h"
#include "spec/linearizability/transactions/inference.h"
#include "spec/linearizability/transactions/version_order.h"
#include "spec/linearizability/validate.h"

namespace lockstep::linearizability::transactions {
namespace {

using Result = VersionOrder::Result;

// Returns the anomalies of a graph that has a cycle. Cycles without real-time edges are more serious, so they are
// preferred. `untimed_edges` is the number of edges before the real-time edges were added.
std::vector<Anomaly> NameCycles(const History& history, Dependencies& dependencies, size_t untimed_edges,
                                Consistency level, Meter& meter) {
  if (level != Consistency::kStrictSerializable) return FindCycles(history, dependencies.graph, level);
  const Graph timed = dependencies.graph;
  dependencies.graph.edges.resize(untimed_edges);
  if (FindVersionOrder(history, dependencies, {.may_choose = false}, meter).result == Result::kCycle) {
    return FindCycles(history, dependencies.graph, Consistency::kSerializable);
  }
  return FindCycles(history, timed, level);
}

// Returns true if a valid version order is found that also respects real time. Most databases order their writes
// that way, even at a weak consistency level. The real-time edges prune the search strongly, and a version order
// that is valid with these edges is also valid without them.
bool HasOrderInRealTime(const History& history, Dependencies& dependencies, bool snapshots, Meter& meter) {
  const Node node_count = dependencies.graph.node_count;
  const size_t edge_count = dependencies.graph.edges.size();
  AddRealTimeEdges(history, dependencies);
  Meter part = meter.Part(1000 * uint64_t{edge_count});
  const Result result = FindVersionOrder(history, dependencies, {.snapshots = snapshots}, part).result;
  meter.Spend(part.steps());
  dependencies.graph.node_count = node_count;
  dependencies.graph.edges.resize(edge_count);
  return result == Result::kFound;
}

// Checks the history with the dependency graph. Sets result.fallback if the graph gives no verdict.
void CheckByGraph(const History& history, const CheckOptions& options, Consistency level, Meter& meter,
                  TransactionResult& result) {
  Dependencies dependencies = InferDependencies(history, options.semantics, level, meter);
  result.fallback = dependencies.obstacle;
  if (!result.fallback.empty()) return;
  result.anomalies = std::move(dependencies.anomalies);
  if (!result.anomalies.empty()) {
    result.check.verdict = Verdict::kNotLinearizable;
    return;
  }
  const bool is_strict = level == Consistency::kStrictSerializable;
  const bool snapshots = level == Consistency::kSnapshotIsolation;
  if (!is_strict && !dependencies.unordered.empty() && HasOrderInRealTime(history, dependencies, snapshots, meter)) {
    result.check.verdict = Verdict::kLinearizable;
    return;
  }
  const size_t untimed_edges = dependencies.graph.edges.size();
  if (is_strict) AddRealTimeEdges(history, dependencies);
  VersionOrder order = FindVersionOrder(history, dependencies, {.snapshots = snapshots}, meter);
  if (order.result == Result::kUndecided) {
    result.fallback = "the budget ran out before an order of the writes was found";
  } else if (order.result == Result::kFound) {
    result.check.verdict = Verdict::kLinearizable;
    if (is_strict && options.want_orders) result.check.orders.push_back(std::move(order.commits));
  } else {
    result.check.verdict = Verdict::kNotLinearizable;
    if (order.result == Result::kNone) {
      result.anomalies.push_back(
          {"no-version-order", {}, {"Every order of the writes that no read orders closes a cycle."}});
    } else if (options.want_minimal_conflict) {
      result.anomalies = NameCycles(history, dependencies, untimed_edges, level, meter);
    }
  }
}

// Searches for any serial order, by letting all transactions overlap.
Decision SearchSerialOrder(const History& history, const CheckOptions& options) {
  std::vector<OperationId> ids(history.size());
  std::iota(ids.begin(), ids.end(), 0u);
  const std::unique_ptr<Model> model = *MakeModel(history, options.semantics, ids);
  std::vector<Call> calls = CallsOf(history, options.semantics, ids, *model);
  for (Call& call : calls) {
    if (call.complete != kNever) call.complete += history.event_count();
  }
  Meter meter(options.budget, &options.expired);
  return CheckCalls(calls, {}, *model, meter).decision;
}

absl::Status CheckBySearch(const History& history, CheckOptions options, Consistency level, TransactionResult& result) {
  const bool is_strict = level == Consistency::kStrictSerializable;
  if (!is_strict) {
    options.budget.steps /= 2;
    options.want_orders = options.want_minimal_conflict = false;
  }
  absl::StatusOr<CheckResult> strict = Check(history, options);
  if (!strict.ok()) return strict.status();
  result.check = *std::move(strict);
  // Strict serializability implies serializability, which implies the weaker levels.
  if (is_strict || result.check.verdict == Verdict::kLinearizable) return absl::OkStatus();
  const Decision serial = SearchSerialOrder(history, options);
  result.check = {.stage = Stage::kSearch};
  if (serial == Decision::kLinearizable) {
    result.check.verdict = Verdict::kLinearizable;
  } else if (serial == Decision::kNotLinearizable && level == Consistency::kSerializable) {
    result.check.verdict = Verdict::kNotLinearizable;
  } else if (serial == Decision::kNotLinearizable) {
    absl::StrAppend(&result.fallback, "; the history is not serializable, and the search cannot decide ",
                    std::string(Name(level)));
  }
  return absl::OkStatus();
}

}  // namespace

bool SupportsTransactions(const Semantics& semantics) {
  return semantics.model == ModelKind::kListAppend || semantics.model == ModelKind::kKeyValue ||
         semantics.model == ModelKind::kRegister;
}

absl::StatusOr<TransactionResult> CheckTransactions(const History& history, const CheckOptions& options,
                                                    Consistency level) {
  if (!SupportsTransactions(options.semantics)) {
    return absl::InvalidArgumentError(absl::StrCat("a ", std::string(Name(options.semantics.model)),
                                                   " has no transactions, so it has no consistency level to choose"));
  }
  if (absl::Status status = Validate(history, options.semantics); !status.ok()) return status;
  TransactionResult result;
  Meter meter({options.budget.steps / 2, options.budget.bytes}, &options.expired);
  try {
    CheckByGraph(history, options, level, meter, result);
  } catch (const std::bad_alloc&) {
    if (result.check.verdict == Verdict::kUnknown) result.fallback = "the graph does not fit in the memory budget";
  }
  CheckOptions rest = options;
  rest.budget.steps -= std::min(options.budget.steps / 2, meter.steps());
  if (!result.fallback.empty()) {
    if (absl::Status status = CheckBySearch(history, rest, level, result); !status.ok()) return status;
  } else if (!result.anomalies.empty()) {
    std::vector<OperationId> ids = result.anomalies.front().transactions;
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    for (const OperationId id : ids) result.check.conflict.push_back({id});
  } else if (result.check.verdict == Verdict::kLinearizable && level == Consistency::kStrictSerializable &&
             history.has_log_indices()) {
    // Check() is called here only to report whether the history is linearizable in the order of its recorded log
    // indices. It determines that before it searches, so it needs no search budget.
    rest.budget.steps = 0;
    rest.want_orders = rest.want_minimal_conflict = false;
    const absl::StatusOr<CheckResult> witness = Check(history, rest);
    if (!witness.ok()) return witness.status();
    result.check.log_order = witness->log_order;
    result.check.log_order_evidence = witness->log_order_evidence;
  }
  return result;
}

}  // namespace lockstep::linearizability::transactions
