#include "spec/linearizability/transactions/inference.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::transactions {
namespace {

struct Write {
  OperationId transaction = 0;
  Value previous = kUnknownValue;  // Holds the same transaction's previous write to this key.
  bool is_final = true;
  bool is_observed = false;
};

// A Read records what a transaction saw of other transactions' writes to one key.
struct Read {
  OperationId transaction = 0;
  Value result = kNil;
  uint32_t length = 0;           // For a list, counts the elements read, without the reader's own appends.
  OperationId writer = kNobody;  // This transaction wrote the version that was read.
  std::span<const Value> items;  // For a list, holds the elements that must be a prefix of its final value.
};

struct KeyHistory {
  std::vector<OperationId> writers;  // Lists the key's writers in ascending order, without failed transactions.
  std::vector<Read> reads;
  // If the key holds a list, this has the writer of each element of the longest list that was read.
  std::vector<OperationId> observed;
};

class Inference {
 public:
  Inference(const History& history, const Semantics& semantics, Consistency level, Meter& meter)
      : history_(history),
        values_(history.values()),
        semantics_(semantics),
        is_list_(semantics.model == ModelKind::kListAppend),
        has_snapshots_(Implies(level, Consistency::kSnapshotIsolation)),
        is_atomic_(Implies(level, Consistency::kReadAtomic)),
        allows_dirty_reads_(level == Consistency::kReadUncommitted),
        meter_(meter),
        initial_(history.key_count(), semantics.initial),
        keys_(history.key_count()),
        writes_(&meter),
        out_{.graph = {static_cast<Node>(history.size()), MeteredVector<Edge>(&meter)}} {
    for (const auto& [key, value] : semantics.initial_by_key) initial_[key] = value;
    out_.committed.resize(history.size());
    if (is_atomic_ && !has_snapshots_) out_.reads.resize(history.size());
  }

  Dependencies Run() && {
    for (OperationId id = 0; id < history_.size() && out_.obstacle.empty(); ++id) IndexWrites(id);
    if (!out_.obstacle.empty()) return std::move(out_);
    for (OperationId id = 0; id < history_.size(); ++id) CollectReads(id);
    for (Key key = 0; key < keys_.size(); ++key) is_list_ ? ResolveListReads(key) : ResolveRegisterReads(key);
    for (Key key = 0; key < keys_.size() && out_.anomalies.empty(); ++key) {
      std::erase_if(keys_[key].writers, [&](OperationId id) { return !out_.committed[id]; });
      is_list_ ? LinkList(key) : LinkRegister(key);
      keys_[key] = {};
    }
    return std::move(out_);
  }

 private:
  std::string KeyText(Key key) const {
    return history_.key_name(key).empty() ? "the key" : "key " + history_.key_name(key);
  }
  std::span<const Value> ItemsOf(Value list) const {
    return list == kNil ? std::span<const Value>() : values_.AsList(list);
  }
  bool IsList(Value value) const { return value == kNil || values_.TypeOf(value) == ValuePool::Type::kList; }

  void Report(const char* name, std::vector<OperationId> transactions, const std::string& reason) {
    if (std::ranges::find(out_.anomalies, name, &Anomaly::name) != out_.anomalies.end()) return;
    out_.anomalies.push_back({name, std::move(transactions), {reason}});
  }

  void IndexWrites(OperationId id) {
    const Operation& op = history_.operation(id);
    if (op.kind == OperationKind::kTransaction) {
      const Transaction& transaction = history_.TransactionOf(op);
      if (!transaction.guards.empty() || transaction.taken == Transaction::Branch::kOtherwise) {
        out_.obstacle = "transactions have guards";
      }
    }
    absl::flat_hash_map<Key, Value> last_written;
    TransactionStep single;
    for (const TransactionStep& step : StepsOf(history_, id, &single)) {
      if (is_list_ && !ItemsOf(IsList(initial_[step.key]) ? initial_[step.key] : kNil).empty()) {
        out_.obstacle = "lists do not begin empty";
      }
      if (step.kind == OperationKind::kRead) continue;
      if (step.kind != (is_list_ ? OperationKind::kAppend : OperationKind::kWrite)) {
        out_.obstacle = absl::StrCat("the history has a ", std::string(Name(step.kind)));
        return;
      }
      MakeRoom(writes_, meter_);
      const auto [last, is_first] = last_written.try_emplace(step.key, kUnknownValue);
      const bool is_new = writes_.try_emplace({step.key, step.argument}, Write{id, last->second}).second;
      if (!is_new || (!is_list_ && step.argument == initial_[step.key])) {
        out_.obstacle = absl::StrCat(KeyText(step.key), " gets the value ", values_.ToString(step.argument), " twice");
        return;
      }
      if (!is_first) writes_.at({step.key, last->second}).is_final = false;
      last->second = step.argument;
      if (is_first && op.outcome != Outcome::kFail) keys_[step.key].writers.push_back(id);
    }
  }

  // Returns the elements of a list that constrain the order of the writes. A dirty read may also show elements that are
  // rolled back later, which are left out unless they are repeated.
  std::span<const Value> LastingItems(Key key, Value list) {
    if (!allows_dirty_reads_) return ItemsOf(list);
    MeteredVector<Value>& items = lasting_items_.emplace_back(&meter_);
    absl::flat_hash_set<Value> dropped;
    for (const Value item : ItemsOf(list)) {
      const auto write = writes_.find({key, item});
      if (write == writes_.end() || history_.operation(write->second.transaction).outcome == Outcome::kOk) {
        items.push_back(item);
      } else if (!dropped.insert(item).second) {
        items.insert(items.end(), 2, item);
      }
    }
    return items;
  }

  // Checks each read against the transaction's own earlier steps, and keeps the part of its result that other
  // transactions must have written.
  void CollectReads(OperationId id) {
    if (RelevanceOf(semantics_, history_.operation(id)) != Relevance::kDefinite) return;
    out_.committed[id] = true;
    struct Own {
      std::vector<Value> written;
      std::optional<Read> read;
    };
    absl::flat_hash_map<Key, Own> own_by_key;
    TransactionStep single;
    for (const TransactionStep& step : StepsOf(history_, id, &single)) {
      Own& own = own_by_key[step.key];
      if (step.kind != OperationKind::kRead) own.written.push_back(step.argument);
      if (step.kind != OperationKind::kRead || step.result == kUnknownValue) continue;
      const auto complain = [&](const char* name, const std::string& why) {
        Report(name, {id}, absl::StrCat("T1 read ", values_.ToString(step.result), " from ", KeyText(step.key), why));
      };
      if (is_list_ && !IsList(step.result)) {
        complain("garbage-read", ", which is not a list.");
        continue;
      }
      const std::span<const Value> items = is_list_ ? LastingItems(step.key, step.result) : std::span(&step.result, 1);
      const size_t visible = is_list_ ? own.written.size() : std::min<size_t>(1, own.written.size());
      if (items.size() < visible || !std::ranges::equal(items.last(visible), std::span(own.written).last(visible))) {
        complain("internal", absl::StrCat(" after its own write of ", values_.ToString(own.written.back()), "."));
        continue;
      }
      if (!is_list_ && visible != 0) continue;
      const Read read{id, step.result, static_cast<uint32_t>(items.size() - visible), kNobody,
                      is_list_ ? items : std::span<const Value>()};
      if (is_atomic_ && own.read && (is_list_ ? own.read->length != read.length : own.read->result != read.result)) {
        complain("internal", absl::StrCat(", but had read ", values_.ToString(own.read->result), " before."));
        continue;
      }
      if (!own.read || own.read->result != read.result || own.read->length != read.length) {
        keys_[step.key].reads.push_back(read);
      }
      own.read = read;
    }
  }

  // Returns the write that `reader` saw, or null if it cannot have seen it.
  Write* FindWrite(Key key, Value value, OperationId reader) {
    const auto found = writes_.find({key, value});
    const auto seen = [&] { return absl::StrCat("T1 read ", values_.ToString(value), " from ", KeyText(key)); };
    if (found == writes_.end()) {
      Report("garbage-read", {reader}, seen() + ", which nobody wrote.");
    } else if (allows_dirty_reads_) {
      return &found->second;
    } else if (history_.operation(found->second.transaction).outcome == Outcome::kFail) {
      Report("G1a", {reader, found->second.transaction}, seen() + ", which T2 wrote, but T2 failed (aborted read).");
    } else {
      out_.committed[found->second.transaction] = true;
      return &found->second;
    }
    return nullptr;
  }

  // Records that `read` saw the version whose last write is `value`.
  void Resolve(Key key, Value value, const Write& write, Read& read) {
    read.writer = write.transaction;
    if ((write.is_final || allows_dirty_reads_) && write.transaction != read.transaction) return;
    const std::string seen = absl::StrCat("T1 read ", KeyText(key), " as of the write of ", values_.ToString(value));
    if (write.transaction == read.transaction)
      return Report("internal", {read.transaction}, seen + ", which it made later.");
    Report("G1b", {read.transaction, write.transaction},
           seen + ", which is not T2's last write to it (intermediate read).");
  }

  void ResolveRegisterReads(Key key) {
    for (Read& read : keys_[key].reads) {
      if (read.result == initial_[key]) continue;
      if (const Write* write = FindWrite(key, read.result, read.transaction)) Resolve(key, read.result, *write, read);
    }
  }

  // Returns the write of each element of the list that `read` saw. Checks that each element appears once, and that
  // the appends of each transaction are in order, with nothing between them.
  std::vector<const Write*> ResolveElements(Key key, const Read& read) {
    std::vector<const Write*> elements;
    for (const Value item : read.items) {
      Write* write = FindWrite(key, item, read.transaction);
      const Write* before = elements.empty() ? nullptr : elements.back();
      elements.push_back(write);
      if (write == nullptr) continue;
      const auto seen = [&] { return absl::StrCat("T1 read ", values_.ToString(item), " in ", KeyText(key)); };
      if (std::exchange(write->is_observed, true)) {
        Report("duplicate-elements", {read.transaction}, seen() + " twice.");
      } else if (write->previous != kUnknownValue && !writes_.at({key, write->previous}).is_observed) {
        Report("incompatible-order", {read.transaction, write->transaction},
               absl::StrCat(seen(), " without ", values_.ToString(write->previous),
                            " before it, which T2 appended first."));
      } else if (before != nullptr && !before->is_final && before->transaction != write->transaction) {
        Report("G0", {read.transaction, before->transaction, write->transaction},
               absl::StrCat(seen(), ", which T3 appended, directly after ",
                            values_.ToString(read.items[elements.size() - 2]), ", where T2's next append belongs."));
      }
    }
    return elements;
  }

  void ResolveListReads(Key key) {
    std::vector<Read>& reads = keys_[key].reads;
    if (reads.empty()) return;
    const Read longest = *std::ranges::max_element(reads, {}, [](const Read& r) { return r.items.size(); });
    const std::span<const Value> order = longest.items;
    const std::vector<const Write*> elements = ResolveElements(key, longest);
    for (const Write* write : elements) keys_[key].observed.push_back(write == nullptr ? kNobody : write->transaction);
    for (Read& read : reads) {
      const std::span<const Value> items = read.items;
      if (!std::ranges::equal(items, order.first(items.size()))) {
        for (const Value item : items) FindWrite(key, item, read.transaction);
        Report("incompatible-order", {read.transaction, longest.transaction},
               absl::StrCat("T1 and T2 read ", KeyText(key), ", and neither list is a prefix of the other."));
      } else if (read.length != 0 && elements[read.length - 1] != nullptr) {
        Resolve(key, order[read.length - 1], *elements[read.length - 1], read);
        // At the other levels, a read of the reader's own later append closes a cycle.
        for (size_t i = 0; allows_dirty_reads_ && i < read.length; ++i) {
          if (keys_[key].observed[i] == read.transaction) Resolve(key, order[i], *elements[i], read);
        }
      }
    }
  }

  void Add(Node from, Node to, Key key, EdgeKind kind) {
    if (from != kNobody && from != to) out_.graph.edges.push_back({from, to, key, kind});
  }

  void LinkRead(Key key, const Read& read) {
    if (!allows_dirty_reads_) Add(read.writer, read.transaction, key, EdgeKind::kWriteRead);
    if (out_.reads.empty()) return;
    out_.reads[read.transaction].push_back({key, read.writer});
    // The reader of a list has seen the writers of all its elements.
    for (size_t i = 1; i < read.length; ++i)
      Add(keys_[key].observed[i - 1], read.transaction, key, EdgeKind::kWriteRead);
  }

  // `readers` all read the same version of `key`. Returns one of them that also wrote the key, or kNobody. That
  // transaction must have written the next version, because otherwise an update was lost.
  OperationId LinkSuccessor(Key key, const std::vector<OperationId>& readers, const std::vector<OperationId>& writers) {
    const auto writes = [&](OperationId id) { return std::ranges::binary_search(writers, id); };
    const auto successor = std::ranges::find_if(readers, writes);
    if (successor == readers.end()) return kNobody;
    for (const OperationId reader : readers) {
      Add(reader, *successor, key, EdgeKind::kReadWrite);
      if (writes(reader)) Add(*successor, reader, key, EdgeKind::kForcedWrite);
    }
    return *successor;
  }

  // Adds edges that order `first`, the run of versions that starts at the key's initial version, before all `others`.
  void LinkFirstChain(Key key, const Chain& first, std::vector<Chain> others) {
    if (others.empty()) return;
    const Node junction = first.readers.empty() ? kNobody : out_.graph.node_count++;
    for (const OperationId reader : first.readers) Add(reader, junction, key, EdgeKind::kReadWrite);
    for (const Chain& other : others) {
      Add(junction, other.first, key, EdgeKind::kJunction);
      Add(first.last, other.first, key, EdgeKind::kForcedWrite);
    }
    if (others.size() > 1) out_.unordered.push_back({key, std::move(others)});
  }

  void LinkList(Key key) {
    const KeyHistory& list = keys_[key];
    OperationId last = kNobody;
    for (const OperationId writer : list.observed) Add(std::exchange(last, writer), writer, key, EdgeKind::kWriteWrite);
    const absl::flat_hash_set<OperationId> observed(list.observed.begin(), list.observed.end());
    std::vector<OperationId> unobserved;
    for (const OperationId writer : list.writers) {
      if (observed.contains(writer)) continue;
      unobserved.push_back(writer);
      Add(last, writer, key, EdgeKind::kWriteWrite);
    }
    Chain first{kNobody, kNobody, {}};
    for (const Read& read : list.reads) {
      LinkRead(key, read);
      if (read.length == list.observed.size()) {
        first.readers.push_back(read.transaction);
      } else if (has_snapshots_) {
        Add(read.transaction, list.observed[read.length], key, EdgeKind::kReadWrite);
      }
    }
    if (!has_snapshots_) return;
    first.last = LinkSuccessor(key, first.readers, unobserved);
    if (first.last != kNobody) first.readers.clear();
    std::vector<Chain> others;
    for (const OperationId writer : unobserved) {
      if (writer != first.last) others.push_back({writer, writer, {}});
    }
    LinkFirstChain(key, first, std::move(others));
  }

  void LinkRegister(Key key) {
    const KeyHistory& versions = keys_[key];
    // Maps the writer of each version to the transactions that read that version.
    absl::flat_hash_map<OperationId, std::vector<OperationId>> readers;
    for (const Read& read : versions.reads) {
      LinkRead(key, read);
      readers[read.writer].push_back(read.transaction);
    }
    if (!has_snapshots_) return;
    absl::flat_hash_set<OperationId> has_predecessor;
    for (const Read& read : versions.reads) has_predecessor.insert(read.transaction);
    const auto follow = [&](OperationId first) {
      Chain chain{first, first, {}};
      for (OperationId next = first; true; chain.last = next) {
        next = LinkSuccessor(key, readers[chain.last], versions.writers);
        if (next == kNobody) break;
      }
      chain.readers = std::move(readers[chain.last]);
      return chain;
    };
    const Chain first = follow(kNobody);
    std::vector<Chain> others;
    for (const OperationId writer : versions.writers) {
      if (!has_predecessor.contains(writer)) others.push_back(follow(writer));
    }
    LinkFirstChain(key, first, std::move(others));
  }

  const History& history_;
  const ValuePool& values_;
  const Semantics& semantics_;
  const bool is_list_;
  // Is true if the consistency level makes each transaction read from one snapshot. Only then can anti-dependencies
  // cause a violation.
  const bool has_snapshots_;
  const bool is_atomic_;
  const bool allows_dirty_reads_;
  Meter& meter_;
  std::vector<Value> initial_;  // Holds the initial value of each key.
  std::vector<KeyHistory> keys_;
  MeteredMap<std::pair<Key, Value>, Write> writes_;
  std::deque<MeteredVector<Value>> lasting_items_;
  Dependencies out_;
};

}  // namespace

std::span<const TransactionStep> StepsOf(const History& history, OperationId id, TransactionStep* single) {
  const Operation& op = history.operation(id);
  if (op.kind == OperationKind::kTransaction) return history.TransactionOf(op).then;
  *single = {op.kind, op.key, op.argument, op.expected, op.result};
  return {single, 1};
}

Dependencies InferDependencies(const History& history, const Semantics& semantics, Consistency level, Meter& meter) {
  return Inference(history, semantics, level, meter).Run();
}

void AddRealTimeEdges(const History& history, Dependencies& dependencies) {
  // To keep the number of edges linear, the edges pass through a time-ordered chain of auxiliary nodes (junctions).
  // Each transaction has an edge into the chain at its completion, and an edge from the chain at its invocation.
  std::vector<OperationId> at(history.event_count(), kNobody);
  for (OperationId id = 0; id < history.size(); ++id) {
    if (!dependencies.committed[id]) continue;
    const Operation& op = history.operation(id);
    at[op.invoke] = id;
    if (op.complete != kNever) at[op.complete] = id;
  }
  Graph& graph = dependencies.graph;
  Node now = kNobody;
  bool has_successors = true;
  for (Position position = 0; position < at.size(); ++position) {
    const OperationId id = at[position];
    if (id == kNobody) continue;
    if (history.operation(id).invoke == position) {
      if (now != kNobody) graph.edges.push_back({now, id, 0, EdgeKind::kLater});
      has_successors = true;
      continue;
    }
    if (std::exchange(has_successors, false)) {
      if (now != kNobody) graph.edges.push_back({now, graph.node_count, 0, EdgeKind::kLater});
      now = graph.node_count++;
    }
    graph.edges.push_back({id, now, 0, EdgeKind::kRealTime});
  }
}

void AddSessionEdges(const History& history, Dependencies& dependencies) {
  absl::flat_hash_map<uint32_t, OperationId> last_of;
  for (OperationId id = 0; id < history.size(); ++id) {
    if (!dependencies.committed[id]) continue;
    OperationId& last = last_of.try_emplace(history.operation(id).process, kNobody).first->second;
    if (last != kNobody) dependencies.graph.edges.push_back({last, id, 0, EdgeKind::kSession});
    if (history.operation(id).outcome == Outcome::kOk) last = id;
  }
}

}  // namespace lockstep::linearizability::transactions
