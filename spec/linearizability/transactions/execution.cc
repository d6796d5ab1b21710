#include "spec/linearizability/transactions/execution.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::transactions {
namespace {

// The place of a transaction is its position in the commit order, counted from 1. Place 0 stands for no transaction.
class Verifier {
 public:
  Verifier(const History& history, const Semantics& semantics, Consistency level, const Execution& execution,
           Meter& meter)
      : history_(history),
        semantics_(semantics),
        level_(level),
        execution_(execution),
        meter_(meter),
        is_list_(semantics.model == ModelKind::kListAppend),
        initial_(history.key_count(), semantics.initial),
        versions_(history.key_count()),
        place_(history.size(), 0),
        sources_(execution.commits.size() + 1) {
    for (const auto& [key, value] : semantics.initial_by_key) initial_[key] = value;
  }

  absl::Status Run() {
    uint32_t place = 0;
    for (const OperationId id : execution_.commits) {
      if (const char* fault = Commit(id, ++place)) return Reject(id, fault);
    }
    absl::flat_hash_map<uint32_t, uint32_t> last_of_process;
    for (OperationId id = 0; id < history_.size(); ++id) {
      if (place_[id] == 0) {
        if (IsDefinite(id)) return Reject(id, "succeeded, but never commits");
        if (level_ != Consistency::kReadUncommitted) continue;
        for (const TransactionStep& step : Steps(id)) {
          if (step.kind != OperationKind::kRead) dirty_.insert({step.key, step.argument});
        }
      } else if (HasSessions(level_)) {
        uint32_t& last = last_of_process[history_.operation(id).process];
        if (last > SnapshotOf(place_[id])) return Reject(id, "misses an earlier transaction of its process");
        if (level_ == Consistency::kCausal) sources_[place_[id]].push_back(last);
        if (IsDefinite(id)) last = place_[id];
      }
    }
    for (const OperationId id : execution_.commits) {
      if (const char* fault = Replay(id)) return Reject(id, fault);
      if (meter_.exhausted()) return absl::ResourceExhaustedError("the budget ran out");
    }
    return absl::OkStatus();
  }

 private:
  struct Version {
    Value value;
    uint32_t place;
  };

  static absl::Status Reject(OperationId id, const char* fault) {
    return absl::FailedPreconditionError(absl::StrCat("transaction ", id, " ", fault));
  }
  bool IsDefinite(OperationId id) const {
    return RelevanceOf(semantics_, history_.operation(id)) == Relevance::kDefinite;
  }
  std::vector<TransactionStep> Steps(OperationId id) const {
    const Operation& op = history_.operation(id);
    if (op.kind == OperationKind::kTransaction) return history_.TransactionOf(op).then;
    return {{op.kind, op.key, op.argument, op.expected, op.result}};
  }
  uint32_t SnapshotOf(uint32_t place) const {
    const bool is_latest = Implies(level_, Consistency::kSerializable) || place > execution_.snapshots.size();
    return is_latest ? place - 1 : std::min(place - 1, execution_.snapshots[place - 1]);
  }
  size_t VersionsUpTo(Key key, uint32_t place) const {
    return static_cast<size_t>(std::ranges::upper_bound(versions_[key], place, {}, &Version::place) -
                               versions_[key].begin());
  }

  // Appends the transaction's writes to the versions of their keys. Returns what is wrong, or null.
  const char* Commit(OperationId id, uint32_t place) {
    if (id >= history_.size() || std::exchange(place_[id], place) != 0) return "commits twice, or does not exist";
    const Operation& op = history_.operation(id);
    if (op.outcome == Outcome::kFail) return "failed, but commits";
    if (level_ == Consistency::kStrictSerializable && op.complete < latest_invoke_) return "is out of real-time order";
    latest_invoke_ = std::max(latest_invoke_, op.invoke);
    if (op.kind == OperationKind::kTransaction) {
      const Transaction& transaction = history_.TransactionOf(op);
      if (!transaction.guards.empty() || transaction.taken == Transaction::Branch::kOtherwise) return "has guards";
    }
    for (const TransactionStep& step : Steps(id)) {
      if (is_list_ && VersionsShown(step.key, initial_[step.key]) != 0) return "uses a list that does not begin empty";
      if (step.kind == OperationKind::kRead) continue;
      if (step.kind != (is_list_ ? OperationKind::kAppend : OperationKind::kWrite)) return "has an unsupported step";
      versions_[step.key].push_back({step.argument, place});
      if (!is_list_) version_numbers_[{step.key, step.argument}] = versions_[step.key].size();
    }
    return nullptr;
  }

  // Returns the number of writes after which the key held `result`, or nullopt if it never did.
  std::optional<size_t> VersionsShown(Key key, Value result) const {
    if (result == (is_list_ ? kNil : initial_[key])) return 0;
    if (!is_list_) {
      const auto number = version_numbers_.find({key, result});
      return number == version_numbers_.end() ? std::nullopt : std::optional(number->second);
    }
    if (history_.values().TypeOf(result) != ValuePool::Type::kList) return std::nullopt;
    size_t count = 0;
    absl::flat_hash_set<Value> skipped;
    for (const Value item : history_.values().AsList(result)) {
      if (!dirty_.empty() && dirty_.contains({key, item}) && skipped.insert(item).second) continue;
      if (count == versions_[key].size() || versions_[key][count++].value != item) return std::nullopt;
    }
    return count;
  }

  // Checks each step of the transaction. Returns what is wrong, or null.
  const char* Replay(OperationId id) {
    const uint32_t place = place_[id];
    absl::flat_hash_map<Key, size_t> own_writes;
    missed_.clear();
    for (const TransactionStep& step : Steps(id)) {
      const size_t committed = VersionsUpTo(step.key, place - 1);
      size_t& own = own_writes[step.key];
      if (step.kind != OperationKind::kRead) {
        if (VersionsUpTo(step.key, SnapshotOf(place)) != committed)
          return "writes a key that changed after its snapshot";
        ++own;
        continue;
      }
      if (!IsDefinite(id) || step.result == kUnknownValue) continue;
      if (!is_list_ && own == 0 && dirty_.contains({step.key, step.result})) continue;
      const std::optional<size_t> shown = VersionsShown(step.key, step.result);
      if (!shown) return "reads a value that the key never holds";
      if (own != 0 && *shown != committed + own) return "does not read its own write";
      if ((is_list_ || own == 0) && !MayRead(place, step.key, *shown - own))
        return "reads a version that it cannot see";
    }
    return DependsOnMissedWrite(place) ? "misses a write of a transaction on which it depends" : nullptr;
  }

  // Returns true if the transaction at `place` may read the key as its first `shown` writes left it.
  bool MayRead(uint32_t place, Key key, size_t shown) {
    if (Implies(level_, Consistency::kSnapshotIsolation)) return shown == VersionsUpTo(key, SnapshotOf(place));
    const std::span<const Version> all = versions_[key];
    const std::span<const Version> seen = all.first(shown).last(is_list_ || shown == 0 ? shown : 1);
    if (level_ == Consistency::kReadUncommitted) return std::ranges::count(seen, place, &Version::place) == 0;
    if (level_ != Consistency::kReadCommitted) {
      for (const Version& version : seen) sources_[place].push_back(version.place);
      for (size_t i = shown; i < all.size() && all[i].place < place; ++i) missed_.push_back(all[i].place);
    }
    return shown == 0 || (seen.back().place < place && shown == VersionsUpTo(key, seen.back().place));
  }

  bool DependsOnMissedWrite(uint32_t place) {
    if (missed_.empty()) return false;
    const uint32_t earliest = std::ranges::min(missed_);
    absl::flat_hash_set<uint32_t> past;
    for (std::vector<uint32_t> work = {place}; !work.empty();) {
      const std::vector<uint32_t>& sources = sources_[work.back()];
      work.pop_back();
      for (const uint32_t source : sources) {
        if (source >= earliest && past.insert(source).second && level_ == Consistency::kCausal) work.push_back(source);
      }
    }
    meter_.Spend(past.size() + missed_.size() / 8);
    return std::ranges::any_of(missed_, [&](uint32_t writer) { return past.contains(writer); });
  }

  const History& history_;
  const Semantics& semantics_;
  const Consistency level_;
  const Execution& execution_;
  Meter& meter_;
  const bool is_list_;
  std::vector<Value> initial_;
  std::vector<std::vector<Version>> versions_;
  absl::flat_hash_map<std::pair<Key, Value>, size_t> version_numbers_;
  absl::flat_hash_set<std::pair<Key, Value>> dirty_;  // These writes never commit, but the level lets reads show them.
  std::vector<uint32_t> place_;
  std::vector<std::vector<uint32_t>> sources_;  // Each place depends directly on these places.
  std::vector<uint32_t> missed_;                // These earlier places overwrote what the current transaction read.
  Position latest_invoke_ = 0;
};

}  // namespace

absl::Status VerifyExecution(const History& history, const Semantics& semantics, Consistency level,
                             const Execution& execution, Meter& meter) {
  return Verifier(history, semantics, level, execution, meter).Run();
}

}  // namespace lockstep::linearizability::transactions
