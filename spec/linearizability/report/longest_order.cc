#include "spec/linearizability/report/longest_order.h"

#include <algorithm>
#include <span>

#include "spec/linearizability/access.h"
#include "spec/linearizability/partition.h"

namespace lockstep::linearizability::report {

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
  std::vector<OperationId> responses;
  for (const OperationId id : ids) {
    if (history.operation(id).complete != kNever) responses.push_back(id);
  }
  if (responses.empty()) return std::nullopt;
  std::ranges::sort(responses, {}, [&](OperationId id) { return history.operation(id).complete; });

  // A bisection finds the first response that is impossible. The `good` responses before it are possible.
  DescribedImpasse longest;
  size_t good = 0;
  for (size_t bad = responses.size(); good + 1 < bad;) {
    const size_t count = (good + bad) / 2;
    const Position end = history.operation(responses[count - 1]).complete;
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
    if (!checked.ok() || checked->verdict == Verdict::kUnknown) return std::nullopt;
    (checked->verdict == Verdict::kLinearizable ? good : bad) = count;
    if (checked->verdict != Verdict::kLinearizable) continue;
    longest.order.clear();
    for (const Order& order : checked->orders) {
      for (const OperationId index : order) longest.order.push_back(begun[index]);
    }
  }
  longest.stuck = responses[good];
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
