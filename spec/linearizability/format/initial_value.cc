#include "spec/linearizability/format/initial_value.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "spec/linearizability/format/ignored_input.h"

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

}  // namespace

void SettleInitialValue(const ReadOptions& options, HistoryFile* file) {
  if (!options.initial_by_key.empty()) MatchInitialKeys(options, file);
  const ModelKind model = file->semantics.model;
  if (!file->initial_is_assumed || (model != ModelKind::kRegister && model != ModelKind::kKeyValue)) return;
  absl::flat_hash_set<Value> found;
  absl::flat_hash_set<Value> written;
  const auto take = [&](OperationKind kind, Value argument, Value expected, Value result, bool is_ok) {
    if (kind == OperationKind::kWrite || kind == OperationKind::kCompareAndSet || kind == OperationKind::kAppend) {
      written.insert(argument);
    }
    if (kind == OperationKind::kDelete || kind == OperationKind::kDeleteRange) written.insert(kNil);
    if (is_ok && kind == OperationKind::kRead) found.insert(result);
    if (is_ok && kind == OperationKind::kCompareAndSet) found.insert(expected);
  };
  for (const Operation& op : file->history.operations()) {
    const bool is_ok = op.outcome == Outcome::kOk;
    if (op.kind != OperationKind::kTransaction) {
      const bool is_silent = op.result == kNil && file->semantics.nil_read == Semantics::NilRead::kNoAnswer;
      take(op.kind, op.argument, op.expected, is_silent ? kUnknownValue : op.result, is_ok);
      continue;
    }
    const Transaction& transaction = file->history.TransactionOf(op);
    for (const auto* steps : {&transaction.then, &transaction.otherwise}) {
      for (const TransactionStep& step : *steps) take(step.kind, step.argument, step.expected, step.result, is_ok);
    }
  }
  // Nil was read but never written, so it is the initial value.
  if (found.contains(kNil) && !written.contains(kNil)) return;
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
