// PointOrder keeps a topological order of a graph while arcs are added and removed. An arc that contradicts the order
// pulls its source, with the source's ancestors, in front of its target. Removing an arc leaves the order as it is.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_POINT_ORDER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_POINT_ORDER_H_

#include <cstdint>
#include <vector>

#include "spec/linearizability/meter.h"
#include "spec/linearizability/transactions/graph.h"

namespace lockstep::linearizability::transactions {

class PointOrder {
 public:
  static constexpr uint32_t kCertain = UINT32_MAX;  // This label marks an arc that rests on no guess.

  // Requires: `points` is a topological order of `graph`.
  PointOrder(const Adjacency& graph, std::vector<uint32_t> points, Meter& meter);

  const std::vector<uint32_t>& ranks() const { return ranks_; }

  // Adds an arc, and sets moved(). If the arc would close a cycle, sets cycle() instead and returns false.
  bool Add(uint32_t from, uint32_t to, uint32_t label);
  // Returns the points that moved forward, in their order.
  const std::vector<uint32_t>& moved() const { return moved_; }
  // Returns the labels, other than kCertain, on a cycle that has the fewest of them.
  const std::vector<uint32_t>& cycle() const { return cycle_; }

  size_t added() const { return added_.size(); }
  // Removes the added arcs except for the first `count`.
  void Truncate(size_t count);

 private:
  static constexpr uint32_t kNoArc = UINT32_MAX;
  struct Arc {
    uint32_t from, to, label;
    uint32_t previous = kNoArc;  // This is the index of the previous added arc with the same target.
  };

  bool CollectAncestors(const Arc& closing);

  Meter& meter_;
  const Adjacency predecessors_;
  std::vector<uint32_t> points_, ranks_;
  MeteredVector<Arc> added_;
  MeteredVector<uint32_t> last_added_;  // This is the index of the last added arc into each point.
  MeteredVector<Arc> reached_by_;
  MeteredVector<uint64_t> visited_;
  uint64_t visit_ = 0;
  std::vector<Arc> near_, far_;
  std::vector<uint32_t> moved_, cycle_;
};

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_POINT_ORDER_H_
