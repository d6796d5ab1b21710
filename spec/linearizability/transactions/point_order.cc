#include "spec/linearizability/transactions/point_order.h"

#include <algorithm>
#include <utility>

namespace lockstep::linearizability::transactions {

PointOrder::PointOrder(const Adjacency& graph, std::vector<uint32_t> points, Meter& meter)
    : meter_(meter),
      predecessors_(graph.size(), &meter,
                    [&](const auto& add) {
                      for (uint32_t point = 0; point < graph.size(); ++point) {
                        for (const Adjacency::Arc& arc : graph.ArcsOf(point)) add(arc.to, point, 0);
                      }
                    }),
      points_(std::move(points)),
      ranks_(graph.size()),
      added_(&meter),
      last_added_(graph.size(), kNoArc, &meter),
      reached_by_(graph.size(), &meter),
      visited_(graph.size(), 0, &meter) {
  for (uint32_t rank = 0; rank < points_.size(); ++rank) ranks_[points_[rank]] = rank;
}

// Collects the ancestors of the arc's source that come after its target. Returns false if the target is an ancestor.
// The search exhausts the certain arcs (near_) before it follows one more uncertain arc (far_).
bool PointOrder::CollectAncestors(const Arc& closing) {
  ++visit_;
  near_ = {closing};
  far_.clear();
  const auto follow = [&](const Arc& arc) {
    if (ranks_[arc.from] < ranks_[closing.to] || visited_[arc.from] == visit_) return;
    (arc.label == kCertain ? near_ : far_).push_back(arc);
  };
  while (!near_.empty() || !far_.empty()) {
    if (near_.empty()) near_.swap(far_);
    const Arc arc = near_.back();
    near_.pop_back();
    if (std::exchange(visited_[arc.from], visit_) == visit_) continue;
    reached_by_[arc.from] = arc;
    if (arc.from == closing.to) return false;
    moved_.push_back(arc.from);
    size_t arcs = predecessors_.ArcsOf(arc.from).size();
    for (const Adjacency::Arc& back : predecessors_.ArcsOf(arc.from)) follow({back.to, arc.from, kCertain});
    for (uint32_t i = last_added_[arc.from]; i != kNoArc; i = added_[i].previous, ++arcs) follow(added_[i]);
    meter_.Spend(1 + arcs / 16);
  }
  return true;
}

bool PointOrder::Add(uint32_t from, uint32_t to, uint32_t label) {
  moved_.clear();
  if (const uint32_t low = ranks_[to], high = ranks_[from]; low <= high) {
    if (!CollectAncestors({from, to, label})) {
      cycle_.clear();
      uint32_t point = to;
      do {
        if (reached_by_[point].label != kCertain) cycle_.push_back(reached_by_[point].label);
        point = reached_by_[point].to;
      } while (point != to);
      return false;
    }
    size_t left = moved_.size();
    for (uint32_t rank = high + 1, free = high; rank-- > low;) {
      const uint32_t point = points_[rank];
      (visited_[point] == visit_ ? moved_[--left] : points_[free--]) = point;
    }
    std::ranges::copy(moved_, points_.begin() + low);
    for (uint32_t rank = low; rank <= high; ++rank) ranks_[points_[rank]] = rank;
    meter_.Spend((high - low) / 32);
  }
  added_.push_back({from, to, label, last_added_[to]});
  last_added_[to] = static_cast<uint32_t>(added_.size() - 1);
  return true;
}

void PointOrder::Truncate(size_t count) {
  for (; added_.size() > count; added_.pop_back()) last_added_[added_.back().to] = added_.back().previous;
}

}  // namespace lockstep::linearizability::transactions
