#include "spec/linearizability/etcd/etcd_model.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"

namespace lockstep::linearizability::etcd {
namespace {

using format::EtcdOperation;
using format::EtcdStep;
using format::EtcdStepResult;
using Response = EtcdOperation::Response;

const std::vector<EtcdStep>& TakenSteps(const EtcdOperation& op) {
  return op.took_failure_branch ? op.on_failure : op.on_success;
}

bool Writes(const std::vector<EtcdStep>& steps) {
  return std::ranges::any_of(steps, [](const EtcdStep& step) { return step.kind != EtcdStep::Kind::kRange; });
}

// A Dictionary assigns consecutive numbers to distinct values, in ascending order of the values.
template <typename T>
class Dictionary {
 public:
  void Add(T value) { values_.push_back(value); }
  void Seal() {
    std::ranges::sort(values_);
    values_.erase(std::unique(values_.begin(), values_.end()), values_.end());
  }
  // Returns the index in the sorted `values_` of the first element that is not less than `value`.
  uint32_t NumberOf(T value) const {
    return static_cast<uint32_t>(std::ranges::lower_bound(values_, value) - values_.begin());
  }
  T operator[](uint32_t number) const { return values_[number]; }

 private:
  std::vector<T> values_;
};

struct Entry {
  uint32_t key, value, mod_revision, version, lease;
};

// A Store is the decoded form of a Model::State.
struct Store {
  uint32_t revision = 1;
  std::vector<uint32_t> leases;  // The leases are sorted.
  std::vector<Entry> entries;    // The entries are sorted by key.

  void Decode(const Model::State& state) {
    revision = state[0];
    leases.assign(state.begin() + 2, state.begin() + 2 + state[1]);
    entries.clear();
    for (size_t i = 2 + state[1]; i < state.size(); i += 5) {
      entries.push_back({state[i], state[i + 1], state[i + 2], state[i + 3], state[i + 4]});
    }
  }
  void Encode(Model::State& state) const {
    state = {revision, static_cast<uint32_t>(leases.size())};
    state.insert(state.end(), leases.begin(), leases.end());
    for (const Entry& e : entries) state.insert(state.end(), {e.key, e.value, e.mod_revision, e.version, e.lease});
  }
  auto LowerBound(uint32_t key) { return std::ranges::lower_bound(entries, key, {}, &Entry::key); }
};

class EtcdModel final : public Model {
 public:
  explicit EtcdModel(std::span<const EtcdOperation> operations) : operations_(operations) {
    leases_.Add(0);
    for (const EtcdOperation& op : operations) {
      leases_.Add(op.lease);
      for (const format::EtcdCondition& condition : op.conditions) keys_.Add(condition.key);
      for (const auto* steps : {&op.on_success, &op.on_failure}) {
        for (const EtcdStep& step : *steps) {
          keys_.Add(step.key);
          values_.Add(step.value);
          leases_.Add(step.lease);
        }
      }
      if (MadeRevision(op)) claimed_.insert(op.revision);
      last_revision_ = std::max(last_revision_, op.revision);
      lacks_revision_ = lacks_revision_ || (op.response != Response::kUnknown && op.revision == 0);
      for (const EtcdStepResult& result : op.results) {
        for (const format::EtcdKeyValue& pair : result.pairs) seen_at_[pair.mod_revision] = &pair;
      }
    }
    keys_.Seal();
    values_.Seal();
    leases_.Seal();
  }

  State Initial() const override { return {1, 0}; }

  bool ReadOnly(OperationId id) const override {
    const EtcdOperation& op = operations_[id];
    return op.kind != EtcdOperation::Kind::kLeaseGrant && !MayHaveMadeRevision(op);
  }

  bool Apply(OperationId id, State& state) override {
    const EtcdOperation& op = operations_[id];
    if (op.revision != 0 && op.revision != state[0] && op.revision != state[0] + int64_t{1}) return false;
    // A transaction without a response matters only if it creates the next revision. If the other responses rule that
    // out (see IsFree), the transaction is rejected here, before the cost of decoding the state.
    const bool is_unanswered = op.response == Response::kUnknown;
    if (is_unanswered && op.kind == EtcdOperation::Kind::kTransaction && !IsFree(state[0] + int64_t{1})) return false;
    store_.Decode(state);
    changed_ = false;
    if (op.kind == EtcdOperation::Kind::kLeaseGrant || op.kind == EtcdOperation::Kind::kLeaseRevoke) {
      ApplyLease(op);
    } else if (!ApplyTransaction(op)) {
      return false;
    }
    if (changed_) ++store_.revision;
    if (op.revision != 0 && op.revision != store_.revision) return false;
    if (changed_ && is_unanswered && !(IsFree(store_.revision) && FitsObservation())) return false;
    store_.Encode(state);
    return true;
  }

 private:
  // Returns true if the search may assign `revision` to a request that got no response. No answered request may
  // have created that revision. Revisions too high for any response to have observed are also excluded, because
  // they cannot affect the verdict.
  bool IsFree(int64_t revision) const {
    return !claimed_.contains(revision) && (revision <= last_revision_ || lacks_revision_);
  }

  // Returns false if some response shows that a key was written at the current revision, but the model's store has no
  // such write. This prunes a wrong order at once, instead of when the search reaches that response.
  bool FitsObservation() {
    const auto seen = seen_at_.find(store_.revision);
    if (seen == seen_at_.end()) return true;
    return std::ranges::any_of(store_.entries, [&](const Entry& entry) {
      return entry.mod_revision == store_.revision && keys_[entry.key] == seen->second->key;
    });
  }

  void ApplyLease(const EtcdOperation& op) {
    if (op.lease == 0) return;
    const uint32_t lease = leases_.NumberOf(op.lease);
    std::erase(store_.leases, lease);
    if (op.kind == EtcdOperation::Kind::kLeaseGrant) {
      store_.leases.insert(std::ranges::lower_bound(store_.leases, lease), lease);
    } else {
      changed_ = std::erase_if(store_.entries, [lease](const Entry& entry) { return entry.lease == lease; }) > 0;
    }
  }

  bool ApplyTransaction(const EtcdOperation& op) {
    const bool holds = std::ranges::all_of(op.conditions, [&](const format::EtcdCondition& condition) {
      const uint32_t key = keys_.NumberOf(condition.key);
      const auto at = store_.LowerBound(key);
      const Entry entry = at != store_.entries.end() && at->key == key ? *at : Entry{};
      return condition.version > 0 ? entry.version == condition.version : entry.mod_revision == condition.mod_revision;
    });
    const std::vector<EtcdStep>& steps = holds ? op.on_success : op.on_failure;
    const bool is_complete = op.response == Response::kComplete;
    if (is_complete && (holds == op.took_failure_branch || op.results.size() != steps.size())) return false;
    for (size_t i = 0; i < steps.size(); ++i) {
      if (!ApplyStep(steps[i], is_complete ? &op.results[i] : nullptr)) return false;
    }
    return true;
  }

  // Applies one step of a transaction. `result` is null if the step's result is unknown.
  bool ApplyStep(const EtcdStep& step, const EtcdStepResult* result) {
    if (step.kind == EtcdStep::Kind::kRange) return result == nullptr || RangeMatches(step, *result);
    const uint32_t key = keys_.NumberOf(step.key);
    auto at = store_.LowerBound(key);
    const bool exists = at != store_.entries.end() && at->key == key;
    if (step.kind == EtcdStep::Kind::kDelete) {
      if (exists) store_.entries.erase(at);
      changed_ = changed_ || exists;
      return result == nullptr || result->deleted == (exists ? 1 : 0);
    }
    const uint32_t lease = leases_.NumberOf(step.lease);
    // etcd rejects unknown leases.
    if (step.lease != 0 && !std::ranges::binary_search(store_.leases, lease)) return false;
    if (!exists) at = store_.entries.insert(at, Entry{});
    *at = {key, values_.NumberOf(step.value), store_.revision + 1, at->version + 1, lease};
    changed_ = true;
    return true;
  }

  bool RangeMatches(const EtcdStep& step, const EtcdStepResult& result) {
    const uint32_t key = keys_.NumberOf(step.key);
    const bool is_unbounded = step.end == std::string_view("\0", 1);
    const uint32_t end = step.end.empty() ? key + 1 : is_unbounded ? UINT32_MAX : keys_.NumberOf(step.end);
    auto at = store_.LowerBound(key);
    const int64_t count = std::max<int64_t>(0, store_.LowerBound(end) - at);
    const int64_t returned = step.limit > 0 ? std::min(count, step.limit) : count;
    if (result.count != count || std::ssize(result.pairs) != returned) return false;
    for (const format::EtcdKeyValue& pair : result.pairs) {
      const Entry& entry = *at++;
      if (pair.key != keys_[entry.key] || pair.mod_revision != entry.mod_revision) return false;
      if (pair.version != 0 && pair.version != entry.version) return false;
      if (!step.keys_only && pair.value != values_[entry.value]) return false;
    }
    return true;
  }

  const std::span<const EtcdOperation> operations_;
  Dictionary<std::string_view> keys_;
  Dictionary<std::string_view> values_;
  Dictionary<int64_t> leases_;
  absl::flat_hash_set<int64_t> claimed_;  // Holds each revision that an answered request created.
  absl::flat_hash_map<int64_t, const format::EtcdKeyValue*> seen_at_;
  int64_t last_revision_ = 0;
  // If true, some response has no revision, so the store's revision may exceed last_revision_.
  bool lacks_revision_ = false;
  Store store_;
  bool changed_ = false;  // If true, the operation being applied has changed a key.
};

}  // namespace

bool MadeRevision(const EtcdOperation& op) {
  if (op.response != Response::kComplete || op.kind != EtcdOperation::Kind::kTransaction) return false;
  return std::ranges::any_of(TakenSteps(op), [](const EtcdStep& step) { return step.kind == EtcdStep::Kind::kPut; }) ||
         std::ranges::any_of(op.results, [](const EtcdStepResult& result) { return result.deleted > 0; });
}

bool MayHaveMadeRevision(const EtcdOperation& op) {
  if (op.kind == EtcdOperation::Kind::kLeaseRevoke) return true;
  return op.response == Response::kComplete ? MadeRevision(op) : Writes(op.on_success) || Writes(op.on_failure);
}

std::unique_ptr<Model> MakeEtcdModel(std::span<const EtcdOperation> operations) {
  return std::make_unique<EtcdModel>(operations);
}

}  // namespace lockstep::linearizability::etcd
