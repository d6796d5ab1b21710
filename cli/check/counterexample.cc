#include "cli/check/counterexample.h"

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "spec/linearizability/format/read.h"

namespace lockstep::cli {
namespace {

using linearizability::History;
using linearizability::Operation;
using linearizability::OperationId;
using linearizability::OperationKind;
using linearizability::Outcome;
using linearizability::format::HistoryFile;
using linearizability::format::Reading;
using linearizability::transactions::TransactionResult;

// Names each operation by its line and its rank on that line, which all readings share.
std::vector<std::pair<uint32_t, uint32_t>> PlacesOf(const History& history) {
  std::map<uint32_t, uint32_t> counts;
  std::vector<std::pair<uint32_t, uint32_t>> places(history.size());
  for (OperationId id = 0; id < history.size(); ++id)
    places[id] = {history.invoke_line(id), counts[history.invoke_line(id)]++};
  return places;
}

// Returns true if the operations that `result` blames in `file` have the same outcomes in `other`, which is another
// reading of that file, and if their results are impossible there too.
bool HoldsUnder(const HistoryFile& file, const TransactionResult& result, const HistoryFile& other,
                linearizability::CheckOptions check) {
  const auto places = PlacesOf(file.history), other_places = PlacesOf(other.history);
  std::map<std::pair<uint32_t, uint32_t>, Outcome> blamed;
  for (const auto& item : result.check.conflict) blamed[places[item.id]] = file.history.operation(item.id).outcome;
  for (const auto& anomaly : result.anomalies) {
    for (const OperationId id : anomaly.transactions) blamed[places[id]] = file.history.operation(id).outcome;
  }
  // The other operations keep their effects, but not their results.
  std::vector<OperationId> kept;
  for (OperationId id = 0; id < other.history.size(); ++id) {
    const Operation& op = other.history.operation(id);
    const auto outcome = blamed.find(other_places[id]);
    const bool is_blamed = outcome != blamed.end();
    if (is_blamed && outcome->second != Outcome::kUnknown && outcome->second != op.outcome) return false;
    if (is_blamed ||
        (op.kind != OperationKind::kRead && op.kind != OperationKind::kRange && op.outcome != Outcome::kFail))
      kept.push_back(id);
  }
  if (blamed.empty() || !result.anomalies.empty()) return true;
  const History rest = other.history.Restrict(kept, [&](OperationId id, Operation& op) {
    if (op.kind == OperationKind::kCompareAndSet && op.outcome == Outcome::kOk && !blamed.contains(other_places[id]))
      op.kind = OperationKind::kWrite;
  });
  check.semantics = other.semantics;
  check.want_orders = check.want_minimal_conflict = false;
  const absl::StatusOr<linearizability::CheckResult> again = Check(rest, check);
  return again.ok() && again->verdict == linearizability::Verdict::kNotLinearizable;
}

}  // namespace

const Reading* FindCommonCounterexample(const linearizability::format::Source& source, std::span<const Reading> others,
                                        linearizability::CheckOptions check, const Decider& decide, HistoryFile* file,
                                        TransactionResult* result) {
  constexpr int kCandidatesMax = 3;
  const auto first_dissent = [&](const HistoryFile& own, const TransactionResult& found) -> const Reading* {
    for (const Reading& reading : others) {
      const absl::StatusOr<HistoryFile> other = ReadHistory(source, reading.other);
      if (other.ok() && !HoldsUnder(own, found, *other, check)) return &reading;
    }
    return nullptr;
  };
  const Reading* const first = first_dissent(*file, *result);
  const Reading* next = first;
  for (int i = 0; i < kCandidatesMax && next != nullptr; ++i) {
    absl::StatusOr<HistoryFile> other = ReadHistory(source, next->other);
    if (!other.ok()) break;
    check.semantics = other->semantics;
    absl::StatusOr<TransactionResult> found = decide(*other, check);
    if (!found.ok() || found->check.verdict != linearizability::Verdict::kNotLinearizable) break;
    next = first_dissent(*other, *found);
    if (next != nullptr || !HoldsUnder(*other, *found, *file, check)) continue;
    *file = *std::move(other);
    *result = *std::move(found);
    return nullptr;
  }
  return first;
}

}  // namespace lockstep::cli
