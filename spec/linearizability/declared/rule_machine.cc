#include "spec/linearizability/declared/rule_machine.h"

#include <algorithm>
#include <new>
#include <set>
#include <string>
#include <utility>

namespace lockstep::linearizability::declared {
namespace {

using Kind = Expression::Kind;

bool Writes(const Rule& rule) {
  return std::ranges::any_of(rule.lines, [](const Line& line) { return line.target.has_value(); });
}

// Returns true if the call may follow a rule that has several branches, one of which changes the state.
bool HasChoice(const DeclaredModel& model, const RuleCall& call) {
  return std::ranges::any_of(call.fitting, [&](const Fitting& one) {
    const Rule& rule = model.rules()[one.rule];
    return rule.first_branch != one.rule && (Writes(rule) || Writes(model.rules()[rule.first_branch]));
  });
}

// Returns true if the pattern `earlier` matches every response that the pattern `later` matches when its variables have
// the values in `locals`. Stores the values that the match gives to the variables of `earlier` in `bound`.
bool Covers(const Pattern& earlier, const Pattern& later, const std::vector<Scalar>& locals,
            std::vector<Scalar>& bound) {
  using P = Pattern::Kind;
  const Scalar value = later.kind == P::kName       ? locals[later.local]
                       : later.kind == P::kConstant ? later.constant
                                                    : Scalar();
  if (earlier.kind == P::kName) bound[earlier.local] = value;
  if (earlier.kind == P::kName || earlier.kind == P::kAnything) return true;
  if (earlier.kind == P::kConstant) return value == earlier.constant;
  if (earlier.kind != later.kind || (earlier.kind == P::kList && earlier.parts.size() != later.parts.size()))
    return false;
  for (size_t i = 0; i < earlier.parts.size(); ++i) {
    size_t same = i;
    if (earlier.kind == P::kMap)
      same = static_cast<size_t>(std::ranges::find(later.keys, earlier.keys[i]) - later.keys.begin());
    if (same == later.parts.size() || !Covers(earlier.parts[i], later.parts[same], locals, bound)) return false;
  }
  return true;
}

void AddConstants(const Pattern& pattern, std::set<Scalar>& constants) {
  constants.insert(pattern.constant);
  for (const Pattern& part : pattern.parts) AddConstants(part, constants);
}

}  // namespace

RuleMachine::RuleMachine(const DeclaredModel& model, std::span<const RuleCall* const> calls, Guessing guessing,
                         Meter& meter)
    : model_(model),
      calls_(calls),
      guessing_(guessing),
      meter_(meter),
      calls_are_deterministic_(std::ranges::all_of(calls, [&](const RuleCall* call) {
        if (call->is_answered) return !HasChoice(model, *call);
        size_t writers = 0;
        for (const Fitting& one : call->fitting) {
          if (Writes(model.rules()[one.rule])) writers += std::ranges::any_of(one.locals, IsUnknown) ? 2 : 1;
        }
        return writers <= 1;
      })) {}

bool RuleMachine::ReadOnly(OperationId id) const {
  // A call is read-only only if all calls are deterministic. Otherwise the checker tracks a set of possible states, and
  // even a read changes that set by ruling some of them out.
  return calls_are_deterministic_ && std::ranges::none_of(calls_[id]->fitting, [&](const Fitting& one) {
           return Writes(model_.rules()[one.rule]);
         });
}

bool RuleMachine::Apply(OperationId id, State& state) {
  const RuleCall& call = *calls_[id];
  bytes_held_ = store_.bytes();
  State outcomes;
  for (const StateId from : state) {
    if (call.is_answered) ApplyAnswered(call, from, outcomes);
    for (size_t i = 0; !call.is_answered && i < call.fitting.size(); ++i) ApplyUnanswered(call, i, from, outcomes);
  }
  std::ranges::sort(outcomes);
  outcomes.erase(std::unique(outcomes.begin(), outcomes.end()), outcomes.end());
  state = std::move(outcomes);
  return !state.empty();
}

void RuleMachine::ApplyAnswered(const RuleCall& call, StateId state, State& outcomes) {
  bool has_applied = false;
  for (const Fitting& one : call.fitting) {
    const Rule& rule = model_.rules()[one.rule];
    if (has_applied && rule.first_branch == one.rule) return;
    Run run{one.locals, state};
    if (!Finish(rule, run)) continue;
    outcomes.push_back(run.state);
    has_applied = has_applied || run.is_certain;
  }
}

void RuleMachine::ApplyUnanswered(const RuleCall& call, size_t index, StateId state, State& outcomes) {
  const Rule& rule = model_.rules()[call.fitting[index].rule];
  if (!Writes(rule)) return;  // A rule without assignments has no effect on the state.
  // Each Guess is a partly executed rule that needs the value of a variable from the missing response. It also holds
  // that variable and the next candidate value to try.
  struct Guess {
    Run run;
    size_t name;
    size_t next = 0;
  };
  std::vector<Guess> guesses;
  for (Run run{call.fitting[index].locals, state};;) {
    bool holds = true;
    while (holds && run.line < rule.lines.size()) {
      const std::optional<size_t> name = BindNames(rule.lines[run.line], run);
      if (name.has_value() && guessing_ == Guessing::kCandidates) {
        guesses.push_back({run, *name});
        holds = false;
      } else {
        holds = Step(rule, run);
      }
    }
    if (holds && !IsShadowed(call, index, run.locals, state)) outcomes.push_back(run.state);
    while (!guesses.empty() && guesses.back().next == Candidates().size()) guesses.pop_back();
    if (guesses.empty()) return;
    run = guesses.back().run;
    run.locals[guesses.back().name] = Candidates()[guesses.back().next++];
    run.is_tentative = true;
  }
}

const Line* RuleMachine::FailingLine(const Fitting& fitting, StateId state, std::set<Slot>* slots) {
  const Rule& rule = model_.rules()[fitting.rule];
  Run run{fitting.locals, state};
  for (const Line& line : rule.lines) {
    ForEachPart(line, [&](const Expression& part) {
      if (part.kind != Kind::kVariable) return;
      Slot slot = Evaluation(model_.initial(), run.locals, store_, run.state).SlotOf(part);
      if (std::ranges::none_of(slot.second, IsUnknown)) slots->insert(std::move(slot));
    });
    if (!Step(rule, run)) return &line;
  }
  return nullptr;
}

const Scalar& RuleMachine::ValueAt(const Slot& slot, StateId state) const {
  const Scalar* const value = store_.Find(state, slot);
  return value == nullptr ? model_.initial()[slot.first] : *value;
}

bool RuleMachine::Finish(const Rule& rule, Run& run) {
  while (run.line < rule.lines.size()) {
    if (!Step(rule, run)) return false;
  }
  return true;
}

bool RuleMachine::Step(const Rule& rule, Run& run) {
  const Line& line = rule.lines[run.line++];
  if (!meter_.Spend(1 + line.value.parts.size() / 8) || !meter_.HasRoomFor(store_.bytes() - bytes_held_)) {
    throw std::bad_alloc();
  }
  Evaluation evaluation(model_.initial(), run.locals, store_, run.state);
  const Scalar value = evaluation.Of(line.value);
  const Slot slot = line.target.has_value() ? evaluation.SlotOf(*line.target) : Slot();
  const bool is_misused = !line.target.has_value() && !IsUnknown(value) && !std::holds_alternative<bool>(value);
  if (!evaluation.error().empty() || is_misused) {
    if (error_.ok() && !run.is_tentative) {
      error_ = evaluation.error().empty()
                   ? model_.source().ErrorAt(line.value.offset, "expected a condition, found " + InWords(value) +
                                                                    "; compare it with something")
                   : model_.source().ErrorAt(evaluation.error_offset(), evaluation.error());
    }
    return false;
  }
  if (!line.target.has_value()) {
    run.is_certain = run.is_certain && !IsUnknown(value);
    return value != Scalar(false);
  }
  // If the assigned element's index is unknown, any element may change. No single state can represent that outcome.
  if (guessing_ == Guessing::kWildcard && std::ranges::any_of(slot.second, IsUnknown)) is_incomplete_ = true;
  run.state = store_.With(run.state, slot, value == model_.initial()[slot.first] ? nullptr : &value);
  return true;
}

Scalar RuleMachine::Peek(const Expression& expression, const Run& run) const {
  return Evaluation(model_.initial(), run.locals, store_, run.state).Of(expression);
}

std::optional<size_t> RuleMachine::BindNames(const Line& line, Run& run) {
  while (true) {
    std::optional<size_t> name;
    ForEachPart(line, [&](const Expression& part) {
      if (!name && part.kind == Kind::kLocal && IsUnknown(run.locals[part.number])) name = part.number;
    });
    if (!name.has_value() || line.target.has_value()) return name;
    if (!IsUnknown(Peek(line.value, run))) return std::nullopt;  // The condition does not depend on this variable.
    if (!Solve(line.value, run)) return name;
  }
}

bool RuleMachine::Solve(const Expression& condition, Run& run) {
  if (condition.kind == Kind::kAnd) {
    return std::ranges::any_of(condition.parts, [&](const Expression& part) { return Solve(part, run); });
  }
  if (condition.kind != Kind::kEqual) return false;
  const Scalar left = Peek(condition.parts[0], run), right = Peek(condition.parts[1], run);
  if (IsUnknown(left) == IsUnknown(right)) return false;
  return IsUnknown(left) ? Invert(condition.parts[0], right, run) : Invert(condition.parts[1], left, run);
}

// Solves `expression` == `value` for the expression's one unknown variable, and binds that variable.
bool RuleMachine::Invert(const Expression& expression, const Scalar& value, Run& run) {
  if (expression.kind == Kind::kLocal) {
    run.locals[expression.number] = value;
    return true;
  }
  if (expression.kind != Kind::kSum || !std::holds_alternative<int64_t>(value)) return false;
  int64_t rest = std::get<int64_t>(value);
  const Expression* unknown = nullptr;
  for (const Expression& part : expression.parts) {
    const Scalar known = Peek(part, run);
    if (IsUnknown(known) && unknown == nullptr) {
      unknown = &part;
      continue;
    }
    const auto* const number = std::get_if<int64_t>(&known);
    if (number == nullptr) return false;
    if (part.is_subtracted ? __builtin_add_overflow(rest, *number, &rest)
                           : __builtin_sub_overflow(rest, *number, &rest)) {
      return false;
    }
  }
  if (unknown == nullptr || (unknown->is_subtracted && __builtin_sub_overflow(0, rest, &rest))) return false;
  return Invert(*unknown, rest, run);
}

bool RuleMachine::IsShadowed(const RuleCall& call, size_t index, const std::vector<Scalar>& locals, StateId state) {
  const Rule& later = model_.rules()[call.fitting[index].rule];
  for (size_t i = 0; call.fitting[i].rule < later.first_branch; ++i) {
    const Rule& earlier = model_.rules()[call.fitting[i].rule];
    Run run{.locals = call.fitting[i].locals, .state = state, .is_tentative = true};
    if (earlier.is_done == later.is_done &&
        Covers(earlier.response_pattern, later.response_pattern, locals, run.locals) && Finish(earlier, run) &&
        run.is_certain) {
      return true;
    }
  }
  return false;
}

// Returns the values to try for a variable of a missing response. A model without arithmetic can only compare values.
// With k variables to guess, it then suffices to try each constant, the k integers on each side of each numeric
// constant, and k strings that occur nowhere else.
const std::vector<Scalar>& RuleMachine::Candidates() {
  if (!candidates_.empty()) return candidates_;
  constexpr int64_t kNeighborsMax = 4;
  std::set<Scalar> constants(model_.initial().begin(), model_.initial().end());
  constants.insert({Nil(), true, false, int64_t{0}});
  for (const Rule& rule : model_.rules()) {
    AddConstants(rule.response_pattern, constants);
    for (const Line& line : rule.lines) {
      ForEachPart(line, [&](const Expression& part) {
        constants.insert(part.constant);
        is_incomplete_ = is_incomplete_ || part.kind == Kind::kSum || part.kind == Kind::kTimes;
      });
    }
  }
  int64_t names = 0;
  for (const RuleCall* call : calls_) {
    int64_t most = 0;
    for (const Fitting& one : call->fitting) {
      constants.insert(one.locals.begin(), one.locals.end());
      if (Writes(model_.rules()[one.rule]))
        most = std::max<int64_t>(most, std::ranges::count_if(one.locals, IsUnknown));
    }
    names += most;
  }
  is_incomplete_ = is_incomplete_ || names > kNeighborsMax;
  constants.erase(Unknown());
  const std::set<Scalar> all = WithNeighbors(constants, std::min(names, kNeighborsMax));
  candidates_.assign(all.begin(), all.end());
  return candidates_;
}

}  // namespace lockstep::linearizability::declared
