#include "spec/linearizability/declared/components.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

namespace lockstep::linearizability::declared {
namespace {

using Kind = Expression::Kind;

// Returns the Slot (a state variable and its index values) that `variable` denotes. If the indices depend on the
// state or are unknown, returns a Slot without indices, which stands for all of the variable's elements.
Slot StaticSlot(const DeclaredModel& model, const Expression& variable, const Fitting& fitting,
                const StateStore& empty) {
  bool reads_state = false;
  for (const Expression& index : variable.parts) {
    ForEachPart(index, [&](const Expression& part) { reads_state = reads_state || part.kind == Kind::kVariable; });
  }
  Slot slot = Evaluation(model.initial(), fitting.locals, empty, StateStore::kInitial).SlotOf(variable);
  if (reads_state || std::ranges::any_of(slot.second, IsUnknown)) slot.second.clear();
  return slot;
}

}  // namespace

std::vector<std::vector<OperationId>> Components(const DeclaredModel& model, std::span<const RuleCall* const> calls,
                                                 std::span<const Key> objects) {
  std::vector<OperationId> parent(calls.size());
  std::iota(parent.begin(), parent.end(), 0u);
  const auto root = [&](OperationId id) {
    while (parent[id] != id) id = parent[id] = parent[parent[id]];
    return id;
  };
  const auto join = [&](OperationId a, OperationId b) {
    a = root(a);
    b = root(b);
    parent[std::max(a, b)] = std::min(a, b);
  };
  // A variable that no rule assigns is a constant, so calls that share only such variables can be checked separately.
  std::vector<bool> is_assigned(model.initial().size());
  for (const Rule& rule : model.rules()) {
    for (const Line& line : rule.lines) {
      if (line.target.has_value()) is_assigned[line.target->number] = true;
    }
  }
  std::vector<std::vector<const Expression*>> variables;  // Lists the non-constant variables of each rule.
  for (const Rule& rule : model.rules()) {
    variables.emplace_back();
    for (const Line& line : rule.lines) {
      ForEachPart(line, [&](const Expression& part) {
        if (part.kind == Kind::kVariable && is_assigned[part.number]) variables.back().push_back(&part);
      });
    }
  }

  const StateStore empty;
  std::map<std::pair<Key, Slot>, OperationId> first_user;
  for (OperationId id = 0; id < calls.size(); ++id) {
    for (const Fitting& fitting : calls[id]->fitting) {
      for (const Expression* variable : variables[fitting.rule]) {
        join(id, first_user.try_emplace({objects[id], StaticSlot(model, *variable, fitting, empty)}, id).first->second);
      }
    }
  }
  for (const auto& [place, id] : first_user) {
    const auto whole = first_user.find({place.first, Slot{place.second.first, {}}});
    if (whole != first_user.end()) join(id, whole->second);
  }

  std::vector<std::vector<OperationId>> groups;
  std::vector<size_t> group_of(calls.size());
  for (OperationId id = 0; id < calls.size(); ++id) {
    if (root(id) == id) {
      group_of[id] = groups.size();
      groups.emplace_back();
    }
    groups[group_of[root(id)]].push_back(id);
  }
  return groups;
}

}  // namespace lockstep::linearizability::declared
