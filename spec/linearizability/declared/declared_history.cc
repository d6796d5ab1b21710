#include "spec/linearizability/declared/declared_history.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/declared/components.h"
#include "spec/linearizability/declared/refutation.h"
#include "spec/linearizability/declared/rule_machine.h"
#include "spec/linearizability/format/custom_functions.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/model_check.h"

namespace lockstep::linearizability::declared {
namespace {

using format::Data;
using format::Event;
using format::Source;

// Matches each event with the model's rules while the file is read.
class Matcher final : public format::CustomFunctions {
 public:
  explicit Matcher(const DeclaredModel& model) : model_(model), uses_process_(model.Uses(kProcessLocal)) {}

  absl::StatusOr<uint32_t> Invoke(const Source& source, const Data& data, const Event& event) override {
    const std::string function(event.f);
    if (!model_.Knows(function)) {
      return source.ErrorAt(event.offset, absl::StrCat("the model has no ", function, "; it has ", model_.functions()));
    }
    // If no rule mentions `process`, it is set to nil, so that equal requests of different processes are
    // interchangeable.
    const Scalar process = !uses_process_               ? Scalar(Nil())
                           : event.process_name.empty() ? Scalar(int64_t{event.process})
                                                        : Scalar(std::string(event.process_name));
    RuleCall call{model_.MatchRequest(function, process, ValueOf(data, event.key), data, event.value)};
    DropScalarPatterns(event, &Rule::request_pattern, call);
    if (call.fitting.empty()) {
      return source.ErrorAt(
          event.offset, absl::StrCat("the value of this ", function, " matches no pattern before `->` in the model"));
    }
    functions_.push_back(&model_.rules()[call.fitting.front().rule].function);
    calls_.push_back(std::move(call));
    return static_cast<uint32_t>(calls_.size() - 1);
  }

  absl::Status Complete(const Source& source, const Data& data, const Event& event, uint32_t index) override {
    const std::string& function = *functions_[index];
    if (!event.f.empty() && event.f != function) {
      return source.ErrorAt(event.offset, absl::StrCat("this event completes a ", std::string(event.f),
                                                       ", but the open operation is a ", function));
    }
    const bool is_done = event.type == Event::Type::kOk;
    RuleCall& call = calls_[index];
    call = {model_.MatchResponse(call.fitting, is_done, data, event.value), true};
    DropScalarPatterns(event, &Rule::response_pattern, call);
    // A failed operation had no effect. It constrains the state only if the model has a `fail` rule for it.
    if (!call.fitting.empty() || (!is_done && !model_.HasFailureRule(function))) return absl::OkStatus();
    return source.ErrorAt(event.offset,
                          absl::StrCat("this response to ", function, " matches no pattern after `->` in the model"));
  }

  bool UsesField(std::string_view function, bool in_output, std::string_view name) const override {
    return std::ranges::any_of(model_.rules(), [&](const Rule& rule) {
      const Pattern& pattern = in_output ? rule.response_pattern : rule.request_pattern;
      return rule.function == function && std::ranges::contains(pattern.keys, name);
    });
  }

  const RuleCall& call(uint32_t index) const { return calls_[index]; }
  const std::string& function(uint32_t index) const { return *functions_[index]; }

 private:
  // If the history parser finds no value field in an operation's input or output object, it uses the whole object
  // as the event's value. In that case, this function drops the rules whose pattern is a single variable, because
  // the variable would be bound to the whole object.
  void DropScalarPatterns(const Event& event, Pattern Rule::*pattern, RuleCall& call) const {
    if (!event.value_is_record) return;
    std::erase_if(call.fitting,
                  [&](const Fitting& one) { return (model_.rules()[one.rule].*pattern).kind == Pattern::Kind::kName; });
  }

  const DeclaredModel& model_;
  const bool uses_process_;
  std::vector<RuleCall> calls_;
  std::vector<const std::string*> functions_;
};

// A Component holds a group of operations that share no state with any other group.
struct Component {
  std::vector<const RuleCall*> rules;
  std::vector<Call> calls;
  std::vector<uint32_t> alike;
};

struct Finding {
  // The decision is set to kInapplicable if no linearization was found, but the checker could not try every value
  // that an operation without a response might have returned.
  Decision decision = Decision::kExhausted;
  Position event = kNever;
  absl::Status error;
};

Finding CheckOnce(const DeclaredModel& model, Component& component, Guessing guessing, Meter& meter) {
  RuleMachine machine(model, component.rules, guessing, meter);
  for (Call& call : component.calls) call.read_only = call.complete != kNever && machine.ReadOnly(call.id);
  const VerifiedAnswer answer = CheckCalls(component.calls, component.alike, machine, meter);
  if (answer.decision != Decision::kNotLinearizable) return {answer.decision, kNever, answer.error};
  return {machine.is_incomplete() ? Decision::kInapplicable : answer.decision, answer.event, machine.error()};
}

Finding CheckComponent(const DeclaredModel& model, Component& component, Meter& meter) {
  Finding guessed = CheckOnce(model, component, Guessing::kCandidates, meter);
  if (guessed.decision != Decision::kInapplicable) return guessed;
  Finding relaxed = CheckOnce(model, component, Guessing::kWildcard, meter);
  return relaxed.decision == Decision::kLinearizable ? guessed : relaxed;
}

constexpr uint64_t kFirstStepsPerCall = 256;

// Reports a component whose result at `event` is impossible. A short search may find an earlier such event, or an error
// in the model that explains it.
Finding Refuted(const DeclaredModel& model, Component& component, Position event, Meter& meter) {
  Meter part = meter.Part(kFirstStepsPerCall * component.calls.size());
  Finding finding = CheckComponent(model, component, part);
  if (finding.decision == Decision::kLinearizable)
    return {Decision::kExhausted, kNever, absl::InternalError("the search found an order for a refuted history")};
  return {Decision::kNotLinearizable, std::min(event, finding.event), std::move(finding.error)};
}

// Checks all components (independent groups of operations) in alternating time slices, so that a slow one cannot use up
// the budget before a violation in another is found.
Finding CheckComponents(const DeclaredModel& model, std::vector<Component> open, Meter& meter) {
  for (Component& component : open) {
    const Position event = FirstImpossibleResult(model, component.rules, component.calls);
    if (event != kNever) return Refuted(model, component, event, meter);
  }
  Finding overall{Decision::kLinearizable};
  for (uint64_t steps_per_call = kFirstStepsPerCall; !open.empty() && !meter.exhausted(); steps_per_call *= 4) {
    std::vector<Component> undecided;
    for (Component& component : open) {
      const uint64_t share = open.size() == 1 ? UINT64_MAX : steps_per_call * component.calls.size();
      Meter part = meter.Part(share);
      Finding finding = CheckComponent(model, component, part);
      meter.Spend(part.steps());
      if (finding.decision == Decision::kNotLinearizable || absl::IsInternal(finding.error)) return finding;
      if (finding.decision == Decision::kExhausted && part.steps() >= share) {
        undecided.push_back(std::move(component));
      } else if (finding.decision != Decision::kLinearizable) {
        overall = std::move(finding);
      }
    }
    open = std::move(undecided);
  }
  return open.empty() ? overall : Finding();
}

uint32_t IndexOf(const History& history, const Operation& op) {
  return static_cast<uint32_t>(history.values().AsInteger(op.argument));
}

std::vector<Component> Split(const DeclaredModel& model, const Matcher& matcher, const History& history, bool per_key) {
  std::vector<const Operation*> operations;
  std::vector<const RuleCall*> rules;
  std::vector<Key> objects;
  for (const Operation& op : history.operations()) {
    const RuleCall& call = matcher.call(IndexOf(history, op));
    if (call.fitting.empty()) continue;
    operations.push_back(&op);
    rules.push_back(&call);
    objects.push_back(per_key ? op.key : 0);
  }
  std::vector<Component> components;
  for (const std::vector<OperationId>& group : Components(model, rules, objects)) {
    Component& component = components.emplace_back();
    std::map<std::vector<Fitting>, uint32_t> last_unanswered;
    for (const OperationId id : group) {
      const auto index = static_cast<uint32_t>(component.calls.size());
      component.rules.push_back(rules[id]);
      component.calls.push_back({index, operations[id]->invoke, operations[id]->complete});
      component.alike.push_back(UINT32_MAX);
      if (rules[id]->is_answered) continue;
      const auto [last, is_first] = last_unanswered.try_emplace(rules[id]->fitting, index);
      if (!is_first) component.alike.back() = std::exchange(last->second, index);
    }
  }
  return components;
}

std::string Explain(const Matcher& matcher, const History& history, Position event) {
  for (OperationId id = 0; event != kNever && id < history.size(); ++id) {
    const Operation& op = history.operation(id);
    if (op.complete != event) continue;
    return absl::StrCat("up to line ", history.complete_line(id),
                        " no order explains the answers: on that line, process ", history.ProcessName(op.process),
                        " completes its ", matcher.function(IndexOf(history, op)), " of line ",
                        history.invoke_line(id));
  }
  return "no order explains all answers";
}

}  // namespace

absl::StatusOr<format::HistoryFile> ReadDeclared(const format::Source& source, format::ReadOptions options,
                                                 const DeclaredModel& model) {
  Matcher matcher(model);
  options.functions = &matcher;
  absl::StatusOr<format::HistoryFile> file = format::ReadHistory(source, options);
  if (!file.ok()) return file;
  for (format::Reading& doubt : file->doubts) doubt.other.functions = nullptr;
  return file;
}

absl::StatusOr<DeclaredVerdict> CheckDeclared(const Source& source, const format::ReadOptions& options,
                                              const DeclaredModel& model, const Budget& budget,
                                              const Expired* expired) {
  if (options.initial || !options.initial_by_key.empty() || options.nil_read || options.failed_cas ||
      options.missing_result) {
    return absl::InvalidArgumentError(
        "--initial, --initial-of, --nil-read, --failed-cas and --missing-result describe built-in models; a declared "
        "model states such things in its own file");
  }
  Matcher matcher(model);
  format::ReadOptions reading = options;
  reading.functions = &matcher;
  absl::StatusOr<format::HistoryFile> file = format::ReadHistory(source, reading);
  if (!file.ok()) return file.status();
  const History& history = file->history;
  DeclaredVerdict result{.operations = history.size(),
                         .assumed = std::move(file->assumed),
                         .ignored = std::move(file->ignored),
                         .doubts = std::move(file->doubts),
                         .caveats = std::move(file->caveats)};
  for (format::Reading& doubt : result.doubts) doubt.other.functions = nullptr;
  for (const Operation& op : history.operations()) {
    result.basis.Count(op.outcome);
    const RuleCall& call = matcher.call(IndexOf(history, op));
    const auto is_checked = [&](const Fitting& one) {
      const Rule& rule = model.rules()[one.rule];
      return std::ranges::any_of(rule.lines, [](const Line& line) { return !line.target.has_value(); });
    };
    if (call.is_answered && std::ranges::any_of(call.fitting, is_checked)) ++result.basis.results;
  }
  const bool per_key = file->is_independent || !model.Uses(kKeyLocal);
  // A model that mentions `key` decides itself what an operation without a key means.
  if (!per_key) std::erase_if(result.caveats, [](const auto& one) { return one.option == format::kMissingKeyOption; });
  if (per_key && !file->is_independent && history.key_count() > 1) {
    result.assumed.emplace_back("each key has its own state (the model does not mention `key`)");
  }

  Meter meter(budget, expired);
  const Finding finding = CheckComponents(model, Split(model, matcher, history, per_key), meter);
  if (!finding.error.ok()) return finding.error;
  if (finding.decision == Decision::kLinearizable) {
    result.verdict = Verdict::kLinearizable;
  } else if (finding.decision == Decision::kNotLinearizable) {
    result.verdict = Verdict::kNotLinearizable;
    result.words = Explain(matcher, history, finding.event);
  } else if (finding.decision == Decision::kInapplicable) {
    result.words =
        "the verdict depends on what an unanswered operation returned, and no value that was tried fits; determine the "
        "answer in its rule by an equation such as `n == last + 1`";
  }
  return result;
}

}  // namespace lockstep::linearizability::declared
