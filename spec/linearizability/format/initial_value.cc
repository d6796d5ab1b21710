#include "spec/linearizability/format/initial_value.h"

#include <algorithm>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

absl::flat_hash_map<std::string, Key> UsedKeys(const History& history) {
  absl::flat_hash_map<std::string, Key> used;
  const auto use = [&](const auto& part) { used.try_emplace(history.key_name(part.key), part.key); };
  for (const Operation& op : history.operations()) {
    if (op.kind != OperationKind::kTransaction) {
      use(op);
      continue;
    }
    const Transaction& transaction = history.TransactionOf(op);
    std::ranges::for_each(transaction.guards, use);
    std::ranges::for_each(transaction.then, use);
    std::ranges::for_each(transaction.otherwise, use);
  }
  return used;
}

// Lets --initial-of spell the key x as the file does, :x or "x", and reports keys that no operation names.
void MatchInitialKeys(const ReadOptions& options, HistoryFile* file) {
  const auto used = UsedKeys(file->history);
  for (const auto& [name, spelled] : options.initial_by_key) {
    if (used.contains(name)) continue;
    const bool is_quoted = name.size() > 1 && name.starts_with('"') && name.ends_with('"');
    const auto meant =
        used.find(is_quoted ? name.substr(1, name.size() - 2) : name.substr(name.starts_with(':') ? 1 : 0));
    if (meant == used.end()) {
      file->assumed.push_back("--initial-of sets the key " + Quoted(name) + ", which no operation names");
      continue;
    }
    auto& by_key = file->semantics.initial_by_key;
    const auto given =
        std::ranges::find(by_key, name, [&](const auto& entry) { return file->history.key_name(entry.first); });
    if (given == by_key.end()) continue;
    const auto old = *given;
    std::erase_if(by_key, [&](const auto& entry) { return entry.first == old.first || entry.first == meant->second; });
    by_key.emplace_back(meant->second, old.second);
  }
}

struct Usage {
  absl::flat_hash_set<Value> found, written;
  bool removes = false;
  absl::flat_hash_set<Value> expected;  // A cas that did not succeed expected these values.
};

Usage UsageOf(const HistoryFile& file) {
  Usage usage;
  const auto take = [&](OperationKind kind, Value argument, Value expected, Value result, bool is_ok) {
    if (kind == OperationKind::kWrite || kind == OperationKind::kCompareAndSet || kind == OperationKind::kAppend ||
        kind == OperationKind::kEnqueue) {
      usage.written.insert(argument);
    }
    if (kind == OperationKind::kDelete || kind == OperationKind::kDeleteRange || kind == OperationKind::kDequeue)
      usage.removes = true;
    if (is_ok && (kind == OperationKind::kRead || kind == OperationKind::kDequeue)) usage.found.insert(result);
    if (is_ok && kind == OperationKind::kCompareAndSet) usage.found.insert(expected);
    if (!is_ok && kind == OperationKind::kCompareAndSet) usage.expected.insert(expected);
  };
  for (const Operation& op : file.history.operations()) {
    const bool is_ok = op.outcome == Outcome::kOk;
    if (op.kind != OperationKind::kTransaction) {
      const bool is_silent = op.result == kNil && file.semantics.nil_read == Semantics::NilRead::kNoAnswer;
      take(op.kind, op.argument, op.expected, is_silent ? kUnknownValue : op.result, is_ok);
      continue;
    }
    const Transaction& transaction = file.history.TransactionOf(op);
    for (const auto* steps : {&transaction.then, &transaction.otherwise}) {
      for (const TransactionStep& step : *steps) take(step.kind, step.argument, step.expected, step.result, is_ok);
    }
  }
  return usage;
}

// Returns the value 0 or "" that the file reads where another file would read nil, if there is one.
std::optional<Value> ZeroInPlaceOfNil(const ReadOptions& options, const HistoryFile& file, const Usage& usage) {
  const ModelKind model = file.semantics.model;
  const bool is_store = model == ModelKind::kRegister || model == ModelKind::kKeyValue;
  if (file.has_header || options.map.nil || options.functions != nullptr || options.nil_read ||
      usage.found.contains(kNil) || !(is_store || model == ModelKind::kQueue))
    return std::nullopt;
  const ValuePool& values = file.history.values();
  std::optional<Value> zero;
  absl::flat_hash_set<Value> candidates = usage.found;
  for (const Value value : usage.expected) {
    if (!usage.written.contains(value)) candidates.insert(value);
  }
  for (const Value value : candidates) {
    const bool is_zero = values.TypeOf(value) == ValuePool::Type::kString
                             ? values.AsString(value).empty()
                             : values.TypeOf(value) == ValuePool::Type::kInteger && values.AsInteger(value) == 0;
    if (is_zero && zero) return std::nullopt;
    if (is_zero) zero = value;
  }
  return !is_store || file.initial_is_assumed || zero == file.semantics.initial ? zero : std::nullopt;
}

// Returns a value such as -1 or "(nil)" that the file reads and nobody writes, as `nil=` spells it.
std::optional<std::string> MarkerInPlaceOfNil(const ReadOptions& options, const HistoryFile& file, const Usage& usage) {
  if (file.has_header || options.map.nil || (file.format != Format::kIntervals && file.format != Format::kNdjson))
    return std::nullopt;
  const ValuePool& values = file.history.values();
  std::set<std::string> markers;
  for (const Value value : usage.found) {
    if (value == kUnknownValue || usage.written.contains(value)) continue;
    if (values.TypeOf(value) == ValuePool::Type::kInteger && values.AsInteger(value) == -1) markers.insert("-1");
    if (values.TypeOf(value) != ValuePool::Type::kString) continue;
    const std::string text(values.AsString(value));
    const std::string word = LettersOf(text);
    if (text == "-" || IsOneOf(word, {"nil", "null", "none", "na", "missing", "undefined"}) ||
        StatusWord(word) == OutcomeWord::kAbsent)
      markers.insert(text);
  }
  return markers.empty() ? std::nullopt : std::optional(*markers.begin());
}

}  // namespace

std::optional<std::string> ZeroThatMeansNil(const ReadOptions& options, const HistoryFile& file) {
  if (file.format != Format::kIntervals && file.format != Format::kNdjson) return std::nullopt;
  const Usage usage = UsageOf(file);
  const std::optional<Value> zero = ZeroInPlaceOfNil(options, file, usage);
  if (!zero || !usage.found.contains(*zero) || usage.written.contains(*zero) || usage.written.contains(kNil))
    return std::nullopt;
  // A file has values of one type, whose zero this must be. Only records are so typical of Go that 0 needs no doubt.
  const ValuePool& values = file.history.values();
  const auto has_its_type = [&](Value value) { return values.TypeOf(value) == values.TypeOf(*zero); };
  const bool is_number = values.TypeOf(*zero) == ValuePool::Type::kInteger;
  if (!std::ranges::all_of(usage.written, has_its_type) || (is_number && file.format != Format::kIntervals))
    return std::nullopt;
  return values.ToString(*zero);
}

void SettleInitialValue(const ReadOptions& options, HistoryFile* file) {
  if (!options.initial_by_key.empty()) MatchInitialKeys(options, file);
  const ModelKind model = file->semantics.model;
  const bool is_store = model == ModelKind::kRegister || model == ModelKind::kKeyValue;
  if (options.functions != nullptr || !(is_store || model == ModelKind::kQueue)) return;
  const Usage usage = UsageOf(*file);
  const auto& [found, written, removes, expected] = usage;
  if (const std::optional<Value> zero = ZeroInPlaceOfNil(options, *file, usage);
      zero && (removes || !found.contains(*zero))) {
    const std::string text = file->history.values().ToString(*zero);
    file->doubts.push_back({"if " + text + " is a value like any other", "--nil-read=value",
                            "if it also stands for an absent one", MapOption("nil=" + text), options,
                            found.contains(*zero) ? Reading::Overturns::kViolation : Reading::Overturns::kEither});
    file->doubts.back().other.map.nil = text;
  }
  if (const auto marker = MarkerInPlaceOfNil(options, *file, usage); marker && !options.nil_read) {
    file->doubts.push_back({"if " + Quoted(*marker) + " is a value like any other", "--nil-read=value",
                            "if it stands for an absent one", MapOption("nil=" + *marker), options,
                            Reading::Overturns::kViolation});
    file->doubts.back().other.map.nil = marker;
  }
  // Nil was read but never written, so it is the initial value.
  if (!file->initial_is_assumed || !is_store || (found.contains(kNil) && !written.contains(kNil) && !removes)) return;
  ValuePool& values = file->history.mutable_values();
  const Value empty = values.String("");
  if (found.contains(empty) && !written.contains(empty)) {
    file->semantics.initial = empty;
    std::replace(file->assumed.begin(), file->assumed.end(), std::string("initial value nil (default)"),
                 std::string("initial value \"\" (it is read, and nobody writes it)"));
    return;
  }
  for (const Value zero : {values.Integer(0), empty}) {
    if (!found.contains(zero)) continue;
    ReadOptions other = options;
    other.initial = values.ToString(zero);
    Semantics semantics = file->semantics;
    semantics.initial = zero;
    file->doubts.push_back(
        {"if keys begin as nil", "--initial=nil",
         "if they begin as " + *other.initial + (written.contains(zero) ? "" : ", which is read and never written"),
         zero == empty ? "--initial='\"\"'" : "--initial=0", other, Reading::Overturns::kViolation, semantics});
  }
}

}  // namespace lockstep::linearizability::format
