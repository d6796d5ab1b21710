// This file defines the dependency graph of transactions, and a compact adjacency structure for searching it.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_GRAPH_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_GRAPH_H_

#include <cstdint>
#include <numeric>
#include <span>
#include <vector>

#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"

namespace lockstep::linearizability::transactions {

// Nodes below History::size() are transactions. The others are auxiliary nodes, called junctions. A junction stands for
// an edge from each of its predecessors to each of its successors, which keeps the number of edges linear.
using Node = uint32_t;

// kNobody means no transaction. It is also the writer of a key's initial version.
inline constexpr OperationId kNobody = UINT32_MAX;

enum class EdgeKind : uint8_t {
  kWriteWrite,   // `to` wrote the key after `from`, as the result of some transaction's read reveals.
  kWriteRead,    // `to` read what `from` wrote.
  kReadWrite,    // `from` read a version that `to` replaced.
  kRealTime,     // `from` completed before `to` was invoked.
  kForcedWrite,  // `to` must have written after `from`, since the opposite order would create a cycle.
  kJunction,     // This is the second half of an anti-dependency routed through an auxiliary node.
  kLater,        // This is the second half of a real-time edge routed through an auxiliary node.
  kSession,      // `from` completed before the same process invoked `to`.
  kSeenWrite,    // `to` must have written after `from`, since `reader` depends on `from` and yet read what `to` wrote.
};

inline bool LeavesJunction(EdgeKind kind) { return kind == EdgeKind::kJunction || kind == EdgeKind::kLater; }

struct Edge {
  Node from = 0;
  Node to = 0;
  Key key = 0;
  EdgeKind kind = EdgeKind::kWriteWrite;
  OperationId reader = 0;  // Only kSeenWrite has a reader.
};

struct Graph {
  Node node_count = 0;
  MeteredVector<Edge> edges;
};

// Adjacency stores a directed graph in compressed sparse row form.
class Adjacency {
 public:
  struct Arc {
    uint32_t to;
    uint32_t edge;  // The caller labels each arc with this number.
  };

  // `for_each_arc(add)` must call add(from, to, edge) for every arc. It is called twice.
  template <typename ForEachArc>
  Adjacency(size_t size, Meter* meter, const ForEachArc& for_each_arc) : begins_(size + 2, 0, meter), arcs_(meter) {
    for_each_arc([&](uint32_t from, uint32_t, uint32_t) { ++begins_[from + 2]; });
    std::partial_sum(begins_.begin(), begins_.end(), begins_.begin());
    arcs_.resize(begins_.back());
    for_each_arc([&](uint32_t from, uint32_t to, uint32_t edge) { arcs_[begins_[from + 1]++] = {to, edge}; });
  }

  size_t size() const { return begins_.size() - 2; }
  size_t arc_count() const { return arcs_.size(); }
  std::span<const Arc> ArcsOf(uint32_t node) const {
    return {arcs_.data() + begins_[node], arcs_.data() + begins_[node + 1]};
  }

 private:
  MeteredVector<uint32_t> begins_;
  MeteredVector<Arc> arcs_;
};

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_GRAPH_H_
