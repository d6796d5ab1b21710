#include "spec/linearizability/declared/explanation.h"

#include <cstdint>
#include <deque>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::linearizability::declared {
namespace {

// Returns "" for a pattern that matches anything, and otherwise a blank and the value.
std::string Matched(const Pattern& pattern, const std::vector<Scalar>& locals) {
  using P = Pattern::Kind;
  if (pattern.kind == P::kAnything) return "";
  if (pattern.kind == P::kName) return " " + InWords(locals[pattern.local]);
  if (pattern.kind == P::kConstant) return " " + InWords(pattern.constant);
  std::string parts;
  for (size_t i = 0; i < pattern.parts.size(); ++i) {
    if (pattern.kind == P::kMap) absl::StrAppend(&parts, i == 0 ? " " : ", ", pattern.keys[i]);
    parts += Matched(pattern.parts[i], locals);
  }
  parts.erase(0, 1);
  return pattern.kind == P::kMap ? " {" + parts + "}" : " [" + parts + "]";
}

std::string SlotInWords(const DeclaredModel& model, const Slot& slot) {
  const auto index = [](std::string* out, const Scalar& value) { *out += InWords(value); };
  const std::string& name = model.names()[slot.first];
  return slot.second.empty() ? name : absl::StrCat(name, "[", absl::StrJoin(slot.second, ", ", index), "]");
}

std::string StatesInWords(const DeclaredModel& model, const RuleMachine& machine, const Model::State& states,
                          const std::set<Slot>& slots) {
  std::set<std::string> distinct;
  for (const StateId state : states) {
    distinct.insert(absl::StrJoin(slots, ", ", [&](std::string* out, const Slot& slot) {
      absl::StrAppend(out, SlotInWords(model, slot), " = ", InWords(machine.ValueAt(slot, state)));
    }));
  }
  const std::vector<std::string> texts(distinct.begin(), distinct.end());
  return JoinStates(texts.size(), [&](size_t i) { return texts[i]; });
}

}  // namespace

std::string RequestInWords(const DeclaredModel& model, const Fitting& fitting) {
  const Rule& rule = model.rules()[fitting.rule];
  return rule.function + Matched(rule.request_pattern, fitting.locals);
}

std::string ResponseInWords(const DeclaredModel& model, const Fitting& fitting) {
  const Rule& rule = model.rules()[fitting.rule];
  return (rule.is_done ? "ok" : "fail") + Matched(rule.response_pattern, fitting.locals);
}

ExplainedImpasse Replay(const DeclaredModel& model, std::span<const RuleCall* const> calls, Guessing guessing,
                        const Impasse& impasse) {
  Meter unlimited({.steps = UINT64_MAX, .bytes = UINT64_MAX});
  RuleMachine machine(model, calls, guessing, unlimited);
  std::deque<Model::State> trail = {machine.Initial()};
  for (const OperationId id : impasse.order) {
    machine.Apply(id, trail.emplace_back(trail.back()));
    if (trail.size() > DescribedImpasse::kStepsMax + 1) trail.pop_front();
  }

  std::set<Slot> slots;
  std::set<std::pair<size_t, size_t>> failed;
  for (const StateId state : trail.back()) {
    for (const Fitting& fitting : calls[impasse.stuck]->fitting) {
      if (const Line* line = machine.FailingLine(fitting, state, &slots)) failed.emplace(line->begin, line->end);
    }
  }
  ExplainedImpasse explained{{impasse}};
  for (const Model::State& states : trail)
    explained.impasse.states.push_back(StatesInWords(model, machine, states, slots));
  const format::Source& source = model.source();
  for (const auto& [begin, end] : failed) {
    explained.reasons.push_back(absl::StrCat(source.name(), ":", source.PlaceOf(begin).line, ": `",
                                             std::string(source.text().substr(begin, end - begin)), "` does not hold"));
  }
  return explained;
}

}  // namespace lockstep::linearizability::declared
