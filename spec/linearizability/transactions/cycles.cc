#include "spec/linearizability/transactions/cycles.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/transactions/inference.h"

namespace lockstep::linearizability::transactions {
namespace {

// All nodes of a Cycle are transactions. The auxiliary nodes (junctions) of graph.h are left out.
using Cycle = std::vector<Edge>;
constexpr uint32_t kNone = UINT32_MAX;

// Once a cycle is known, the search for a shorter one of the same kind follows at most this many arcs.
constexpr uint64_t kArcsMax = 20'000'000;

// A Shape describes a kind of cycle as an automaton over the kinds of its edges. A matching cycle leads from state 0 to
// state `goal`.
struct Shape {
  static constexpr uint32_t kStates = 3;
  uint32_t goal;
  uint32_t (*next)(uint32_t state, EdgeKind kind);  // Returns kNone for an edge that the shape excludes.
};

bool IsAnti(EdgeKind kind) { return kind == EdgeKind::kReadWrite; }

constexpr Shape kWritesOnly = {
    0, [](uint32_t state, EdgeKind kind) {
      return state == 0 && (kind == EdgeKind::kWriteWrite || kind == EdgeKind::kRealTime || kind == EdgeKind::kSession)
                 ? 0
                 : kNone;
    }};
constexpr Shape kNoAnti = {0, [](uint32_t state, EdgeKind kind) {
                             return state == 0 && !IsAnti(kind) && kind != EdgeKind::kForcedWrite ? 0 : kNone;
                           }};
// This shape matches cycles without two consecutive anti-dependencies. Its automaton is in state 1 right after one.
constexpr Shape kNoAdjacentAnti = {
    0, [](uint32_t state, EdgeKind kind) { return state + IsAnti(kind) > 1 ? kNone : uint32_t{IsAnti(kind)}; }};
constexpr Shape kOneAnti = {1, [](uint32_t state, EdgeKind kind) { return state + IsAnti(kind) == 1 ? 1 : kNone; }};
// This shape matches cycles whose first and last edges are anti-dependencies.
constexpr Shape kAdjacentAnti = {2, [](uint32_t state, EdgeKind kind) -> uint32_t {
                                   return IsAnti(kind) ? 2 : state == 0 ? kNone : 1;
                                 }};

// Returns the strongly connected component of each node (Tarjan), or kNone for a node that is on no cycle.
std::vector<uint32_t> Components(const Adjacency& graph) {
  std::vector<uint32_t> component(graph.size(), kNone), index(graph.size(), 0), low(graph.size(), 0), open;
  std::vector<std::pair<uint32_t, uint32_t>> path;  // Each entry of the depth-first path holds a node and its next arc.
  uint32_t count = 0;
  const auto enter = [&](uint32_t node) {
    index[node] = low[node] = ++count;
    open.push_back(node);
    path.emplace_back(node, 0);
  };
  for (uint32_t root = 0; root < graph.size(); ++root) {
    if (index[root] == 0) enter(root);
    while (!path.empty()) {
      const uint32_t node = path.back().first;
      if (const auto arcs = graph.ArcsOf(node); path.back().second < arcs.size()) {
        const uint32_t next = arcs[path.back().second++].to;
        if (index[next] == 0) {
          enter(next);
        } else {
          low[node] = std::min(low[node], index[next]);
        }
        continue;
      }
      path.pop_back();
      if (!path.empty()) low[path.back().first] = std::min(low[path.back().first], low[node]);
      if (low[node] != index[node]) continue;
      const bool is_alone = open.back() == node;
      for (uint32_t member = kNone; member != node; open.pop_back()) {
        member = open.back();
        index[member] = kNone;  // A finished node must not lower the low-link of any other node.
        if (!is_alone) component[member] = node;
      }
    }
  }
  return component;
}

// ShapeSearch runs a breadth-first search in the product of the dependency graph and a shape's automaton.
class ShapeSearch {
 public:
  // The search uses only the edges whose indices are in `candidates`. Nodes numbered `transactions` or higher are
  // auxiliary nodes (junctions; see graph.h).
  ShapeSearch(const Graph& graph, const std::vector<uint32_t>& candidates, size_t transactions, const Shape& shape)
      : graph_(graph),
        transactions_(transactions),
        goal_(shape.goal),
        product_(size_t{graph.node_count} * Shape::kStates, nullptr,
                 [&](const auto& add) {
                   for (const uint32_t index : candidates) {
                     const Edge& edge = graph.edges[index];
                     for (uint32_t state = 0; state < Shape::kStates; ++state) {
                       const uint32_t next = LeavesJunction(edge.kind) ? state : shape.next(state, edge.kind);
                       if (next != kNone)
                         add(edge.from * Shape::kStates + state, edge.to * Shape::kStates + next, index);
                     }
                   }
                 }),
        visits_(product_.size()) {}

  // Returns the shortest matching cycle found, or an empty one if there is none. Sets *is_shortest unless the search
  // stopped at kArcsMax.
  Cycle Run(bool* is_shortest) {
    // `product_` is the product of the dependency graph and the automaton that matches the wanted kind of cycle, so
    // its nodes are pairs (transaction, automaton state). A search starts at a transaction only if the node
    // (transaction, accepting state) has an incoming arc. If the accepting state is also the initial state 0, that
    // node must lie on a cycle of `product_`.
    std::vector<uint32_t> viable = goal_ == 0 ? Components(product_) : std::vector<uint32_t>(product_.size(), kNone);
    for (uint32_t point = 0; goal_ != 0 && point < product_.size(); ++point) {
      for (const Adjacency::Arc& arc : product_.ArcsOf(point)) viable[arc.to] = 0;
    }
    for (Node node = 0; node < transactions_ && best_.size() != 2 && arcs_ < kArcsMax; ++node) {
      if (viable[node * Shape::kStates + goal_] != kNone) SearchFrom(node);
    }
    *is_shortest = best_.size() == 2 || arcs_ < kArcsMax;
    return best_;
  }

 private:
  struct Visit {
    Node origin = kNone;
    uint32_t length = 0;
    uint32_t previous = 0;
    uint32_t edge = 0;
  };

  void SearchFrom(Node origin) {
    const uint32_t start = origin * Shape::kStates;
    visits_[start] = {origin};
    for (std::deque<uint32_t> queue = {start}; !queue.empty();) {
      const uint32_t point = queue.front();
      queue.pop_front();
      for (const Adjacency::Arc& arc : product_.ArcsOf(point)) {
        ++arcs_;
        const bool is_free = LeavesJunction(graph_.edges[arc.edge].kind);
        const uint32_t length = visits_[point].length + (is_free ? 0 : 1);
        if (!best_.empty() && length >= best_.size()) continue;
        if (arc.to == start + goal_) {
          Record(start, point, arc.edge);
          continue;
        }
        Visit& visit = visits_[arc.to];
        if (visit.origin == origin && visit.length <= length) continue;
        visit = {origin, length, point, arc.edge};
        is_free ? queue.push_front(arc.to) : queue.push_back(arc.to);
      }
    }
  }

  void Record(uint32_t start, uint32_t point, uint32_t last_edge) {
    std::vector<uint32_t> backwards = {last_edge};
    for (; point != start; point = visits_[point].previous) backwards.push_back(visits_[point].edge);
    Cycle walk;
    for (auto index = backwards.rbegin(); index != backwards.rend(); ++index) {
      const Edge& edge = graph_.edges[*index];
      if (LeavesJunction(edge.kind)) {
        walk.back().to = edge.to;
      } else {
        walk.push_back(edge);
      }
    }
    // The closed walk may visit one transaction twice, in different automaton states. Keep only the part between the
    // first repeated visits, which is a simple cycle and is shorter.
    absl::flat_hash_map<Node, ptrdiff_t> left_at;
    for (ptrdiff_t i = 0; true; ++i) {
      left_at[walk[static_cast<size_t>(i)].from] = i;
      const auto loop = left_at.find(walk[static_cast<size_t>(i)].to);
      if (loop == left_at.end()) continue;
      best_.assign(walk.begin() + loop->second, walk.begin() + i + 1);
      return;
    }
  }

  const Graph& graph_;
  const size_t transactions_;
  const uint32_t goal_;
  const Adjacency product_;
  std::vector<Visit> visits_;
  uint64_t arcs_ = 0;
  Cycle best_;
};

// Returns the index of the transaction's last write to the key, or -1.
int LastWrite(const History& history, OperationId id, Key key) {
  TransactionStep single;
  int index = 0, last = -1;
  for (const TransactionStep& step : StepsOf(history, id, &single)) {
    if (step.key == key && step.kind != OperationKind::kRead) last = index;
    ++index;
  }
  return last;
}

// Returns the index of the transaction's first read of the key, or -1. If `shown` is given, the read must show it.
int FirstRead(const History& history, OperationId id, Key key, Value shown = kUnknownValue) {
  TransactionStep single;
  const ValuePool& values = history.values();
  const std::span<const TransactionStep> steps = StepsOf(history, id, &single);
  const auto read = std::ranges::find_if(steps, [&](const TransactionStep& step) {
    if (step.key != key || step.kind != OperationKind::kRead || step.result == kUnknownValue) return false;
    return shown == kUnknownValue || step.result == shown ||
           (values.TypeOf(step.result) == ValuePool::Type::kList &&
            std::ranges::contains(values.AsList(step.result), shown));
  });
  return read == steps.end() ? -1 : static_cast<int>(read - steps.begin());
}

// Returns the value that a step read or wrote.
Value ValueAt(const History& history, OperationId id, int index) {
  if (index < 0) return kUnknownValue;
  TransactionStep single;
  const TransactionStep& step = StepsOf(history, id, &single)[static_cast<size_t>(index)];
  return step.kind == OperationKind::kRead ? step.result : step.argument;
}

Link LinkOf(const History& history, const Edge& edge) {
  if (edge.kind == EdgeKind::kRealTime) return {"rt"};
  if (edge.kind == EdgeKind::kSession) return {"process"};
  if (IsAnti(edge.kind)) return {"rw", FirstRead(history, edge.from, edge.key), LastWrite(history, edge.to, edge.key)};
  const int write = LastWrite(history, edge.from, edge.key);
  if (edge.kind != EdgeKind::kWriteRead) return {"ww", write, LastWrite(history, edge.to, edge.key)};
  return {"wr", write, FirstRead(history, edge.to, edge.key, ValueAt(history, edge.from, write))};
}

std::string Reason(const History& history, const Edge& edge, const Link& link, const std::string& from,
                   const std::string& to) {
  const std::string arrow = absl::StrCat(from, " -", link.label, "-> ", to, ": ");
  if (edge.kind == EdgeKind::kRealTime) return absl::StrCat(arrow, from, " completed before ", to, " began");
  if (edge.kind == EdgeKind::kSession) return absl::StrCat(arrow, "one process ran ", from, " and then ", to);
  const std::string key = history.key_name(edge.key).empty() ? "the key" : "key " + history.key_name(edge.key);
  const std::string value = history.values().ToString(ValueAt(history, edge.from, link.from_step));
  const std::string earlier = absl::StrCat(from, "'s write of ", value);
  if (edge.kind == EdgeKind::kWriteRead) return absl::StrCat(arrow, to, " read ", earlier, " to ", key);
  const std::string later =
      absl::StrCat(to, "'s write of ", history.values().ToString(ValueAt(history, edge.to, link.to_step)));
  if (IsAnti(edge.kind)) return absl::StrCat(arrow, from, " read ", key, " before ", later, " (it read ", value, ")");
  std::string text = absl::StrCat(arrow, later, " to ", key, " follows ", earlier);
  if (edge.kind == EdgeKind::kForcedWrite) text += " (the opposite order closes another cycle)";
  if (edge.kind == EdgeKind::kSeenWrite) {
    absl::StrAppend(&text, " (the transaction on line ", history.complete_line(edge.reader), " depends on ", from,
                    ", and read ", to, "'s version)");
  }
  return text;
}

std::string NameOf(const Cycle& cycle) {
  const auto count = [&](EdgeKind kind) { return std::ranges::count(cycle, kind, &Edge::kind); };
  if (count(EdgeKind::kReadWrite) == 0) return count(EdgeKind::kWriteRead) == 0 ? "G0" : "G1c";
  if (count(EdgeKind::kReadWrite) == 1) return "G-single";
  for (size_t i = 0; i < cycle.size(); ++i) {
    if (IsAnti(cycle[i].kind) && IsAnti(cycle[(i + 1) % cycle.size()].kind)) return "G2-item";
  }
  return "G-nonadjacent";
}

Anomaly AnomalyOf(const History& history, Cycle cycle) {
  // A kForcedWrite edge is a write-write dependency that was inferred, not observed. If its source transaction also
  // read the key, it is an anti-dependency too. Reporting it as one avoids an assumption about the order of the writes.
  for (Edge& edge : cycle) {
    if (std::ranges::any_of(cycle, IsAnti, &Edge::kind)) break;
    if (edge.kind == EdgeKind::kForcedWrite && FirstRead(history, edge.from, edge.key) >= 0) {
      edge.kind = EdgeKind::kReadWrite;
    }
  }
  Anomaly anomaly{.name = NameOf(cycle), .is_cycle = true};
  for (size_t i = 0; i < cycle.size(); ++i) {
    anomaly.transactions.push_back(cycle[i].from);
    anomaly.links.push_back(LinkOf(history, cycle[i]));
    anomaly.reasons.push_back(Reason(history, cycle[i], anomaly.links.back(), absl::StrCat("T", i + 1),
                                     absl::StrCat("T", (i + 1) % cycle.size() + 1)));
  }
  return anomaly;
}

}  // namespace

std::vector<Anomaly> FindCycles(const History& history, const Graph& graph, Consistency level) {
  const std::vector<uint32_t> component = Components(Adjacency(graph.node_count, nullptr, [&](const auto& add) {
    for (const Edge& edge : graph.edges) add(edge.from, edge.to, 0);
  }));
  std::vector<uint32_t> candidates;
  for (uint32_t i = 0; i < graph.edges.size(); ++i) {
    const Edge& edge = graph.edges[i];
    if (component[edge.from] != kNone && component[edge.from] == component[edge.to]) candidates.push_back(i);
  }
  std::vector<Anomaly> anomalies;
  const auto find = [&](const Shape& shape) {
    bool is_shortest = false;
    Cycle cycle = ShapeSearch(graph, candidates, history.size(), shape).Run(&is_shortest);
    if (cycle.empty()) return false;
    Anomaly anomaly = AnomalyOf(history, std::move(cycle));
    anomaly.is_shortest = is_shortest;
    if (HasSessions(level)) anomaly.name += level == Consistency::kStrictSerializable ? "-realtime" : "-process";
    const bool is_known = std::ranges::any_of(anomalies, [&](const Anomaly& known) {
      return known.name == anomaly.name || std::ranges::is_permutation(known.transactions, anomaly.transactions);
    });
    if (!is_known) anomalies.push_back(std::move(anomaly));
    return true;
  };
  find(kWritesOnly);
  find(kNoAnti);
  if (find(kNoAdjacentAnti)) find(kOneAnti);
  if (Implies(level, Consistency::kSerializable)) find(kAdjacentAnti);
  std::ranges::stable_sort(anomalies, {}, [](const Anomaly& anomaly) { return anomaly.transactions.size(); });
  return anomalies;
}

}  // namespace lockstep::linearizability::transactions
