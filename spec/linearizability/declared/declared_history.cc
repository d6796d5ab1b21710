#include "spec/linearizability/declared/declared_history.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/declared/components.h"
#include "spec/linearizability/declared/explanation.h"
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
    RuleCall request = std::exchange(call, {model_.MatchResponse(call.fitting, is_done, data, event.value), true});
    DropScalarPatterns(event, &Rule::response_pattern, call);
    if (call.fitting.empty()) unchecked_failures_[index] = std::move(request.fitting.front());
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

  // Returns a text such as "debit ['a' 70] -> ok".
  std::string Label(uint32_t index) const {
    const RuleCall& call = calls_[index];
    if (call.fitting.empty()) return RequestInWords(model_, unchecked_failures_.at(index)) + " -> fail";
    // Of several patterns, that with the most names shows the most.
    const Fitting& shown =
        *std::ranges::max_element(call.fitting, {}, [](const Fitting& one) { return one.locals.size(); });
    return absl::StrCat(RequestInWords(model_, shown), " -> ",
                        call.is_answered ? ResponseInWords(model_, shown) : "no response");
  }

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
  std::map<uint32_t, Fitting> unchecked_failures_;  // Holds the requests of the failures for which there is no rule.
};

// A Component holds a group of operations that share no state with any other group.
struct Component {
  std::vector<OperationId> ids;  // Holds the id in the history of each call.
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
  Order order;
  size_t component = 0;  // A violation is in this one.
};

Finding CheckOnce(const DeclaredModel& model, Component& component, Guessing guessing, Meter& meter) {
  RuleMachine machine(model, component.rules, guessing, meter);
  for (Call& call : component.calls) call.read_only = call.complete != kNever && machine.ReadOnly(call.id);
  VerifiedAnswer answer = CheckCalls(component.calls, component.alike, machine, meter);
  if (answer.decision != Decision::kNotLinearizable)
    return {answer.decision, kNever, answer.error, std::move(answer.order)};
  return {machine.is_incomplete() ? Decision::kInapplicable : answer.decision, answer.event, machine.error()};
}

Finding CheckComponent(const DeclaredModel& model, Component& component, Meter& meter) {
  Finding guessed = CheckOnce(model, component, Guessing::kCandidates, meter);
  if (guessed.decision != Decision::kInapplicable) return guessed;
  Finding relaxed = CheckOnce(model, component, Guessing::kWildcard, meter);
  return relaxed.decision == Decision::kLinearizable ? guessed : relaxed;
}

// Reports a component whose result at `event` is impossible. A short search may find an earlier such event, or an error
// in the model that explains it.
Finding Refuted(const DeclaredModel& model, Component& component, Position event, Meter& meter) {
  Meter part = meter.Part(kFirstStepsPerCall * component.calls.size());
  Finding finding = CheckComponent(model, component, part);
  if (finding.decision == Decision::kLinearizable)
    return {Decision::kExhausted, kNever, absl::InternalError("the search found an order for a refuted history")};
  return {Decision::kNotLinearizable, std::min(event, finding.event), std::move(finding.error)};
}

// Checks all components (independent groups of operations). If all are linearizable, sets *orders to their orders.
Finding CheckComponents(const DeclaredModel& model, std::vector<Component>& components, Meter& meter,
                        std::vector<Order>* orders) {
  std::vector<size_t> sizes;
  for (Component& component : components) {
    if (const Position event = FirstImpossibleResult(model, component.rules, component.calls); event != kNever) {
      Finding finding = Refuted(model, component, event, meter);
      finding.component = sizes.size();
      return finding;
    }
    sizes.push_back(component.calls.size());
  }
  std::vector<Finding> findings(components.size());
  const std::optional<size_t> failed = CheckInTurns(sizes, meter, [&](size_t i, Meter& turn) {
    findings[i] = CheckComponent(model, components[i], turn);
    findings[i].component = i;
    return findings[i].decision;
  });
  for (const Finding& finding : findings) {
    if (absl::IsInternal(finding.error)) return finding;
  }
  if (failed.has_value()) return findings[*failed];
  for (size_t i = 0; i < components.size(); ++i) {
    for (OperationId& id : orders->emplace_back(std::move(findings[i].order))) id = components[i].ids[id];
  }
  return {Decision::kLinearizable};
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
      component.ids.push_back(static_cast<OperationId>(operations[id] - history.operations().data()));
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

// Returns the longest order that works, with the history's ids, unless that is too hard to find.
std::optional<ExplainedImpasse> LongestOrder(const DeclaredModel& model, const Component& component, Position event,
                                             const Meter& meter) {
  Meter rest = MeterForImpasse(meter, component.calls.size());
  for (const Guessing guessing : {Guessing::kCandidates, Guessing::kWildcard}) {
    RuleMachine machine(model, component.rules, guessing, rest);
    const std::optional<Impasse> impasse = FindImpasse(component.calls, component.alike, machine, event, rest);
    if (!impasse.has_value()) break;
    if (machine.is_incomplete()) continue;
    ExplainedImpasse explained = Replay(model, component.rules, guessing, *impasse);
    for (OperationId& id : explained.impasse.order) id = component.ids[id];
    explained.impasse.stuck = component.ids[impasse->stuck];
    return explained;
  }
  return std::nullopt;
}

// Adds the explanation of a violation in `component` to *report. `event` is impossible, or is kNever.
void Explain(const DeclaredModel& model, const Matcher& matcher, const History& history, const Component& component,
             Position event, const Meter& meter, OwnReport* report) {
  std::optional<ExplainedImpasse> longest = LongestOrder(model, component, event, meter);
  if (!longest.has_value() && event == kNever) {
    report->lines = {{"no order explains all answers"}};
    return;
  }
  const OperationId stuck =
      longest ? longest->impasse.stuck : component.ids[std::ranges::find(component.calls, event, &Call::complete)->id];
  const auto process = [&](OperationId id) { return history.ProcessName(history.operation(id).process); };
  const auto placed = [&](OperationId id) {
    return absl::StrCat("line ", history.invoke_line(id), ": process ", process(id), ": ", report->label(id));
  };
  report->stuck = stuck;
  report->lines = {{absl::StrCat("up to line ", history.complete_line(stuck),
                                 " no order explains the answers: on that line, process ", process(stuck),
                                 " completes its ", matcher.function(IndexOf(history, history.operation(stuck))),
                                 " of line ", history.invoke_line(stuck))}};
  if (!longest.has_value()) {
    report->lines.push_back({placed(stuck), stuck});
    report->lines.push_back({kNoImpasse});
    return;
  }
  std::ranges::move(ExplainImpasse(longest->impasse, placed), std::back_inserter(report->lines));
  for (std::string& reason : longest->reasons) report->lines.push_back({std::move(reason)});
  report->impasse = std::move(longest->impasse);
}

// The result keeps `matcher` alive, and does not refer to `history`.
Labeler LabelerOf(std::shared_ptr<const Matcher> matcher, const History& history) {
  std::vector<std::pair<uint32_t, Key>> operations;
  for (const Operation& op : history.operations()) operations.emplace_back(IndexOf(history, op), op.key);
  std::vector<std::string> prefixes;
  prefixes.reserve(history.key_count());
  for (Key key = 0; key < history.key_count(); ++key)
    prefixes.push_back(history.key_name(key).empty() ? "" : absl::StrCat("key ", history.key_name(key), ": "));
  return [matcher = std::move(matcher), operations = std::move(operations), prefixes = std::move(prefixes)](
             OperationId id) { return prefixes[operations[id].second] + matcher->Label(operations[id].first); };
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

absl::StatusOr<format::Survey> SurveyDeclared(const Source& source, format::ReadOptions options,
                                              const DeclaredModel& model) {
  Matcher matcher(model);
  options.functions = &matcher;
  return format::SurveyFile(source, options);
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
  const auto shared_matcher = std::make_shared<Matcher>(model);
  Matcher& matcher = *shared_matcher;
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
  std::vector<Component> components = Split(model, matcher, history, per_key);
  const Finding finding = CheckComponents(model, components, meter, &result.report.orders);
  if (!finding.error.ok()) return finding.error;
  result.report.label = LabelerOf(shared_matcher, history);
  if (finding.decision == Decision::kLinearizable) {
    result.verdict = Verdict::kLinearizable;
  } else if (finding.decision == Decision::kNotLinearizable) {
    result.verdict = Verdict::kNotLinearizable;
    Explain(model, matcher, history, components[finding.component], finding.event, meter, &result.report);
    result.words = result.report.lines.front().text;
  } else if (finding.decision == Decision::kInapplicable) {
    result.words =
        "the verdict depends on what an unanswered operation returned, and no value that was tried fits; determine the "
        "answer in its rule by an equation such as `n == last + 1`";
  }
  result.file = *std::move(file);
  result.file.assumed = result.assumed;
  return result;
}

}  // namespace lockstep::linearizability::declared
