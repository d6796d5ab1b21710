#include "spec/linearizability/transactions/transaction_check.h"

#include <algorithm>
#include <memory>
#include <new>
#include <numeric>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/model_check.h"
#include "spec/linearizability/transactions/cycles.h"
#include "spec/linearizability/transactions/execution.h"
#include "spec/linearizability/transactions/inference.h"
#include "spec/linearizability/transactions/version_order.h"
#include "spec/linearizability/transactions/visibility.h"
#include "spec/linearizability/validate.h"

namespace lockstep::linearizability::transactions {
namespace {

using Result = VersionOrder::Result;

// GraphCheck decides one level with the dependency graph. It sets `fallback` in the result if it reaches no verdict.
class GraphCheck {
 public:
  GraphCheck(const History& history, const CheckOptions& options, Consistency level, Meter& meter)
      : history_(history),
        options_(options),
        level_(level),
        meter_(meter),
        snapshots_(Implies(level, Consistency::kSnapshotIsolation) && !Implies(level, Consistency::kSerializable)),
        dependencies_(InferDependencies(history, options.semantics, level, meter)),
        inferred_edges_(dependencies_.graph.edges.size()) {}

  absl::Status Run(TransactionResult& result) {
    result.fallback = dependencies_.obstacle;
    if (!result.fallback.empty()) return absl::OkStatus();
    result.anomalies = std::move(dependencies_.anomalies);
    VersionOrder order = result.anomalies.empty() ? FindOrder() : VersionOrder{Result::kCycle};
    if (order.result == Result::kFound) return Verify({std::move(order.commits), std::move(order.snapshots)}, result);
    if (order.result == Result::kUndecided) {
      result.fallback = "the budget ran out before an order of the writes was found";
      return absl::OkStatus();
    }
    result.check.verdict = Verdict::kNotLinearizable;
    if (order.result == Result::kNone) {
      result.anomalies.push_back(
          {"no-version-order",
           order.culprits,
           {"T1 and T2 write the same key. Whichever is first, every order of the other writes closes a cycle."}});
    } else if (result.anomalies.empty() && options_.want_minimal_conflict) {
      result.anomalies = NameCycles();
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Verify(Execution execution, TransactionResult& result) {
    const absl::Status verified = VerifyExecution(history_, options_.semantics, level_, execution, meter_);
    if (absl::IsResourceExhausted(verified)) {
      result.fallback = "the budget ran out before the order of the writes was verified";
      return absl::OkStatus();
    }
    if (!verified.ok()) return RejectedWitness(verified);
    result.check.verdict = Verdict::kLinearizable;
    if (level_ == Consistency::kStrictSerializable && options_.want_orders) {
      result.check.orders.push_back(std::move(execution.commits));
    }
    return absl::OkStatus();
  }

  VersionOrder FindOrder() {
    if (level_ == Consistency::kStrictSerializable) {
      AddRealTimeEdges(history_, dependencies_);
    } else {
      if (VersionOrder order = TryRealTime(); order.result == Result::kFound) return order;
      if (HasSessions(level_)) AddSessionEdges(history_, dependencies_);
    }
    VersionOrder order = FindVersionOrder(history_, dependencies_, {.snapshots = snapshots_}, meter_);
    if (order.result != Result::kFound || dependencies_.reads.empty()) return order;
    has_visibility_edges_ = true;
    AddVisibilityEdges(history_, level_, order.commits, dependencies_, meter_);
    return FindVersionOrder(history_, dependencies_, {}, meter_);
  }

  // Searches briefly for a version order that also respects real time. Most databases order their writes that way,
  // even at a weak level, and the real-time edges prune the search strongly.
  VersionOrder TryRealTime() {
    if (dependencies_.unordered.empty()) return {};
    const Node node_count = dependencies_.graph.node_count;
    AddRealTimeEdges(history_, dependencies_);
    Meter part = meter_.Part(options_.budget.steps / 4);
    VersionOrder order = FindVersionOrder(history_, dependencies_, {.snapshots = snapshots_}, part);
    meter_.Spend(part.steps());
    dependencies_.graph.node_count = node_count;
    dependencies_.graph.edges.resize(inferred_edges_);
    return order;
  }

  // Returns the anomalies of a graph that has a cycle. Cycles without real-time or session edges are more serious, so
  // they are preferred.
  std::vector<Anomaly> NameCycles() {
    Graph& graph = dependencies_.graph;
    if (has_visibility_edges_) {
      std::vector<Anomaly> anomalies = FindCycles(history_, graph, level_);
      anomalies.resize(1);
      anomalies[0].name = level_ == Consistency::kCausal ? "causality-violation" : "fractured-read";
      return anomalies;
    }
    if (!HasSessions(level_)) return FindCycles(history_, graph, level_);
    const Graph ordered = graph;
    graph.edges.resize(inferred_edges_);
    if (FindVersionOrder(history_, dependencies_, {.snapshots = snapshots_, .may_choose = false}, meter_).result ==
        Result::kCycle) {
      return FindCycles(history_, graph, snapshots_ ? Consistency::kSnapshotIsolation : Consistency::kSerializable);
    }
    return FindCycles(history_, ordered, level_);
  }

  const History& history_;
  const CheckOptions& options_;
  const Consistency level_;
  Meter& meter_;
  const bool snapshots_;
  Dependencies dependencies_;
  const size_t inferred_edges_;
  bool has_visibility_edges_ = false;
};

absl::Status CheckByGraph(const History& history, const CheckOptions& options, Consistency level, Meter& meter,
                          TransactionResult& result) {
  try {
    return GraphCheck(history, options, level, meter).Run(result);
  } catch (const std::bad_alloc&) {
    if (result.check.verdict == Verdict::kUnknown) result.fallback = "the graph does not fit in the memory budget";
    return absl::OkStatus();
  }
}

// SessionModel lets an operation take effect only after the earlier successful ones of its process. It appends the
// number of those that have taken effect, for each process, to the state of a model whose states have a fixed size.
class SessionModel final : public Model {
 public:
  SessionModel(const History& history, std::span<const Call> calls, Model& model)
      : model_(model), initial_(model.Initial()), turns_(history.size()) {
    absl::flat_hash_map<uint32_t, Turn> next;
    for (const Call& call : calls) {
      const auto [turn, is_new] = next.try_emplace(history.operation(call.id).process, Turn{initial_.size()});
      if (is_new) initial_.push_back(0);
      turn->second.counts = call.complete != kNever;
      turns_[call.id] = turn->second;
      turn->second.earlier += turn->second.counts;
    }
  }
  State Initial() const override { return initial_; }
  bool ReadOnly(OperationId) const override { return false; }
  size_t bytes() const override { return model_.bytes(); }
  bool Apply(OperationId id, State& state) override {
    const Turn& turn = turns_[id];
    if (state[turn.word] < turn.earlier) return false;
    state[turn.word] += turn.counts;
    return model_.Apply(id, state);
  }

 private:
  struct Turn {
    size_t word = 0;
    uint32_t earlier = 0;
    bool counts = false;
  };
  Model& model_;
  State initial_;
  std::vector<Turn> turns_;
};

// Searches for a serial order that need not respect real time, by letting all transactions overlap.
VerifiedAnswer SearchSerialOrder(const History& history, const CheckOptions& options, bool has_sessions) {
  std::vector<OperationId> ids(history.size());
  std::iota(ids.begin(), ids.end(), 0u);
  const std::unique_ptr<Model> model = *MakeModel(history, options.semantics, ids);
  std::vector<Call> calls = CallsOf(history, options.semantics, ids, *model);
  for (Call& call : calls) {
    if (call.complete != kNever) call.complete += history.event_count();
    if (has_sessions) call.read_only = false;
  }
  Meter meter(options.budget, &options.expired);
  SessionModel sessions(history, calls, *model);
  return CheckCalls(calls, {}, has_sessions ? sessions : *model, meter);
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
  const VerifiedAnswer answer = SearchSerialOrder(history, options, HasSessions(level));
  if (!answer.error.ok()) return answer.error;
  const Decision serial = answer.decision;
  result.check = {.stage = Stage::kSearch};
  if (serial == Decision::kLinearizable) {
    result.check.verdict = Verdict::kLinearizable;
  } else if (serial == Decision::kNotLinearizable && Implies(level, Consistency::kSerializable)) {
    result.check.verdict = Verdict::kNotLinearizable;
  } else if (serial == Decision::kNotLinearizable) {
    absl::StrAppend(&result.fallback, "; the history is not ", HasSessions(level) ? "strong-session-" : "",
                    "serializable, and the search cannot decide ", std::string(Name(level)));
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
  if (absl::Status status = CheckByGraph(history, options, level, meter, result); !status.ok()) return status;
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

absl::StatusOr<LevelSurvey> SurveyLevels(const History& history, const CheckOptions& options, Consistency checked,
                                         Verdict verdict) {
  CheckOptions each = options;
  each.want_orders = each.want_minimal_conflict = false;
  each.budget.steps /= std::size(kAllLevels);
  LevelSurvey survey;
  for (const Consistency level : kAllLevels) {
    const auto implies_level = [level](Consistency stronger) { return Implies(stronger, level); };
    if ((level != checked && Implies(level, checked)) || std::ranges::any_of(survey.strongest_held, implies_level))
      continue;
    TransactionResult result;
    Meter meter(each.budget, &each.expired);
    if (level == checked) {
      result.check.verdict = verdict;
    } else if (meter.Spend(1)) {
      if (absl::Status status = CheckByGraph(history, each, level, meter, result); !status.ok()) return status;
    }
    if (result.check.verdict == Verdict::kNotLinearizable) {
      std::erase_if(survey.undecided, implies_level);
      std::erase_if(survey.weakest_violated, implies_level);
      survey.weakest_violated.push_back(level);
    } else {
      (result.check.verdict == Verdict::kLinearizable ? survey.strongest_held : survey.undecided).push_back(level);
    }
  }
  return survey;
}

}  // namespace lockstep::linearizability::transactions
