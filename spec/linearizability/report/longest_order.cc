#include "spec/linearizability/report/longest_order.h"

#include <algorithm>
#include <span>
#include <vector>

#include "spec/linearizability/access.h"
#include "spec/linearizability/model_check.h"
#include "spec/linearizability/partition.h"

namespace lockstep::linearizability::report {
namespace {

// Decides the operations `ids` up to and including the event `end`.
Answer CheckUntil(const History& history, const Semantics& semantics, std::span<const OperationId> ids, Position end) {
  std::vector<OperationId> begun;
  for (const OperationId id : ids) {
    const Operation& op = history.operation(id);
    if (op.invoke < end && (op.complete <= end || op.outcome != Outcome::kFail)) begun.push_back(id);
  }
  const History prefix = history.Restrict(begun, [end](OperationId, Operation& op) {
    if (op.complete <= end) return;
    op.complete = kNever;
    op.outcome = Outcome::kUnknown;
    op.result = kUnknownValue;
  });
  const auto checked =
      Check(prefix, {.semantics = semantics, .budget = {.steps = 5'000'000}, .want_minimal_conflict = false});
  if (!checked.ok() || checked->verdict == Verdict::kUnknown) return {.decision = Decision::kExhausted};
  if (checked->verdict == Verdict::kNotLinearizable) return {.decision = Decision::kNotLinearizable};
  Answer answer{.decision = Decision::kLinearizable};
  for (const Order& order : checked->orders) {
    for (const OperationId index : order) answer.order.push_back(begun[index]);
  }
  return answer;
}

}  // namespace

std::optional<DescribedImpasse> LongestOrder(const History& history, const Semantics& semantics,
                                             const CheckResult& result) {
  if (result.verdict != Verdict::kNotLinearizable || result.conflict.empty() || semantics.model == ModelKind::kMutex)
    return std::nullopt;
  const Partition partition(history, semantics);
  std::span<const OperationId> ids;
  for (size_t i = 0; i < partition.size(); ++i) {
    if (partition.is_register(i) && std::ranges::binary_search(partition.ids(i), result.conflict[0].id))
      ids = partition.ids(i);
  }
  std::vector<Call> calls;
  calls.reserve(ids.size());
  for (const OperationId id : ids) calls.push_back({id, history.operation(id).invoke, history.operation(id).complete});
  const std::optional<Impasse> impasse =
      FindImpasse(calls, kNever, [&](Position end) { return CheckUntil(history, semantics, ids, end); });
  if (!impasse.has_value()) return std::nullopt;

  DescribedImpasse longest{*impasse};
  Value state = InitialOf(semantics, history.operation(ids[0]).key);
  std::vector<Value> states = {state};
  for (const OperationId id : longest.order) {
    const std::optional<Access> access = AccessOf(semantics, history.operation(id), id);
    if (access && access->writes) state = access->set;
    states.push_back(state);
  }
  for (const Value value : std::span(states).last(std::min(states.size(), DescribedImpasse::kStepsMax + 1)))
    longest.states.push_back(history.values().ToString(value));
  return longest;
}

}  // namespace lockstep::linearizability::report
