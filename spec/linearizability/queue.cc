#include "spec/linearizability/queue.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"

namespace lockstep::linearizability {
namespace {

constexpr OperationId kNoQueueOperation = UINT32_MAX;
// An element that is never dequeued counts as dequeued at this position, after all events.
constexpr Position kAfterAll = kNever - 1;

// An Element holds the enqueue and the dequeue of one queue element, with their intervals.
struct Element {
  OperationId enqueue = kNoQueueOperation;
  OperationId dequeue = kNoQueueOperation;
  Position enqueue_invoke = 0;
  Position enqueue_complete = kNever;
  Position dequeue_invoke = kAfterAll;
  Position dequeue_complete = kNever;

  // Returns true if no completed dequeue returned the element.
  bool is_lost() const { return dequeue_complete == kNever; }
};

class QueueCheck {
 public:
  QueueCheck(const History& history, std::span<const OperationId> ids) : history_(history), ids_(ids) {}

  Answer Run(bool want_order) {
    if (!CollectEnqueues()) return {};
    if (!MatchDequeues()) return std::move(answer_);
    AssignUnansweredDequeues();
    if (!OrderElements() || !PlaceEmptyDequeues()) return std::move(answer_);
    return {.decision = Decision::kLinearizable, .order = want_order ? Linearize() : Order()};
  }

 private:
  bool CollectEnqueues() {
    for (const OperationId id : ids_) {
      const Operation& op = history_.operation(id);
      if (op.kind == OperationKind::kDequeue) {
        if (op.outcome == Outcome::kOk && op.result == kUnknownValue) return false;
      } else if (op.argument == kNil || !index_.try_emplace(op.argument, elements_.size()).second) {
        return false;
      } else {
        elements_.push_back({.enqueue = id, .enqueue_invoke = op.invoke, .enqueue_complete = op.complete});
      }
    }
    return true;
  }

  bool MatchDequeues() {
    for (const OperationId id : ids_) {
      const Operation& op = history_.operation(id);
      if (op.kind != OperationKind::kDequeue) continue;
      if (op.outcome == Outcome::kUnknown || op.result == kNil) {
        (op.outcome == Outcome::kUnknown ? unanswered_ : empty_).push_back(id);
        continue;
      }
      const auto known = index_.find(op.result);
      if (known == index_.end() || elements_[known->second].enqueue_invoke > op.complete) return Refute({id});
      Element& element = elements_[known->second];
      if (element.dequeue != kNoQueueOperation) return Refute({element.enqueue, element.dequeue, id});
      element.dequeue = id;
      element.dequeue_invoke = op.invoke;
      element.dequeue_complete = op.complete;
    }
    // Drops each element whose enqueue has no response and that no dequeue returned. That enqueue need not have
    // happened.
    std::erase_if(elements_, [](const Element& e) { return e.is_lost() && e.enqueue_complete == kNever; });
    return true;
  }

  // An element is "lost" if no completed dequeue returned it. This function pairs the unanswered dequeues, earliest
  // first, with the lost elements in the order in which their enqueues completed.
  void AssignUnansweredDequeues() {
    std::ranges::sort(elements_, {}, [](const Element& e) { return std::pair(e.enqueue_complete, e.enqueue); });
    size_t next = 0;
    for (Element& element : elements_) {
      if (!element.is_lost() || next == unanswered_.size()) continue;
      element.dequeue = unanswered_[next++];
      element.dequeue_invoke = history_.operation(element.dequeue).invoke;
    }
  }

  std::vector<uint32_t> SortedBy(Position Element::*position) const {
    std::vector<uint32_t> sorted(elements_.size());
    std::iota(sorted.begin(), sorted.end(), 0u);
    std::ranges::stable_sort(sorted, {}, [&](uint32_t i) { return elements_[i].*position; });
    return sorted;
  }

  // Sorts the elements topologically. An element can come next if its enqueue begins before every remaining operation
  // ends, and its dequeue begins before every remaining dequeue ends.
  bool OrderElements() {
    const size_t size = elements_.size();
    const std::vector<uint32_t> enqueues = SortedBy(&Element::enqueue_invoke);
    const std::vector<uint32_t> dequeues = SortedBy(&Element::dequeue_invoke);
    const std::vector<uint32_t> dequeue_ends = SortedBy(&Element::dequeue_complete);
    std::vector<uint8_t> conditions_met(size, 0);
    const auto meet = [&](uint32_t element) {
      if (++conditions_met[element] == 2) fifo_.push_back(element);
    };
    size_t first_enqueued = 0, first_dequeued = 0, next_enqueue = 0, next_dequeue = 0;
    while (fifo_.size() < size) {
      while (conditions_met[first_enqueued] == 2) ++first_enqueued;
      while (conditions_met[dequeue_ends[first_dequeued]] == 2) ++first_dequeued;
      const Element& older = elements_[first_enqueued];
      const Element& overtaking = elements_[dequeue_ends[first_dequeued]];
      const Position deadline = std::min(older.enqueue_complete, overtaking.dequeue_complete);
      const size_t placed = fifo_.size();
      while (next_enqueue < size && elements_[enqueues[next_enqueue]].enqueue_invoke < deadline) {
        meet(enqueues[next_enqueue++]);
      }
      while (next_dequeue < size && elements_[dequeues[next_dequeue]].dequeue_invoke < overtaking.dequeue_complete) {
        meet(dequeues[next_dequeue++]);
      }
      if (fifo_.size() == placed) return Refute(OperationsOf({&older, &overtaking}));
    }
    return true;
  }

  // Finds, for each dequeue that returned nil, a point in time at which the queue may have been empty. Point p lies
  // just after event p.
  bool PlaceEmptyDequeues() {
    size_t next = 0;
    Position point = 0;
    for (const OperationId id : empty_) {
      const Operation& op = history_.operation(id);
      point = std::max(point, op.invoke);
      for (; next < elements_.size() && elements_[next].enqueue_complete <= point; ++next) {
        point = std::max(point, elements_[next].dequeue_invoke);
      }
      if (point >= op.complete) return RefuteEmpty(id);
      empty_points_.push_back(point);
    }
    return true;
  }

  // Reports that the queue cannot have been empty during dequeue `id`. The conflict is a shortest chain of elements
  // that together keep the queue non-empty throughout that dequeue.
  bool RefuteEmpty(OperationId id) {
    std::vector<const Element*> chain;
    size_t next = 0;
    for (Position point = history_.operation(id).invoke; point < history_.operation(id).complete;) {
      const Element* longest = &elements_[next++];
      for (; next < elements_.size() && elements_[next].enqueue_complete <= point; ++next) {
        if (elements_[next].dequeue_invoke > longest->dequeue_invoke) longest = &elements_[next];
      }
      chain.push_back(longest);
      point = longest->dequeue_invoke;
    }
    std::vector<OperationId> ids = OperationsOf(chain);
    ids.push_back(id);
    return Refute(std::move(ids));
  }

  // Returns the operations on `elements`, as evidence of a violation. For an element that no completed dequeue
  // returned, it adds the operations on older elements that were never returned either. These show that every dequeue
  // without a response must have removed one of the older elements, and so cannot have removed this one.
  std::vector<OperationId> OperationsOf(const std::vector<const Element*>& elements) const {
    std::vector<OperationId> ids;
    const Element* last_lost = nullptr;
    for (const Element* element : elements) {
      if (!element->is_lost()) {
        ids.insert(ids.end(), {element->enqueue, element->dequeue});
      } else if (last_lost == nullptr || element > last_lost) {
        last_lost = element;
      }
    }
    if (last_lost == nullptr) return ids;
    ids.push_back(last_lost->enqueue);
    for (const Element* older = elements_.data(); older != last_lost; ++older) {
      if (older->is_lost() && older->dequeue != kNoQueueOperation)
        ids.insert(ids.end(), {older->enqueue, older->dequeue});
    }
    return ids;
  }

  bool Refute(std::vector<OperationId> ids) {
    // Extend the evidence `ids` with every operation on the same queue elements that begins before the latest
    // completion in `ids`. The evidence is not valid without those operations.
    Position end = 0;
    absl::flat_hash_set<Value> elements;
    for (const OperationId id : ids) {
      const Operation& op = history_.operation(id);
      if (op.complete != kNever) end = std::max(end, op.complete);
      if (op.kind == OperationKind::kEnqueue) elements.insert(op.argument);
      if (op.result != kNil && op.result != kUnknownValue) elements.insert(op.result);
    }
    for (const OperationId id : ids_) {
      const Operation& op = history_.operation(id);
      if (op.invoke < end && elements.contains(op.kind == OperationKind::kEnqueue ? op.argument : op.result))
        ids.push_back(id);
    }
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    answer_.decision = Decision::kNotLinearizable;
    for (const OperationId id : ids) answer_.conflict.push_back({id});
    return false;
  }

  // Builds the linearization. The dequeues that returned nil divide time into segments. Each element is enqueued and
  // dequeued in the first segment in which both operations have been invoked. Each operation takes effect as early as
  // the order of elements allows.
  Order Linearize() {
    const auto segment_of = [&](uint32_t index) {
      const Element& e = elements_[index];
      const Position begun = std::max(e.enqueue_invoke, e.dequeue_invoke);
      return static_cast<size_t>(std::ranges::lower_bound(empty_points_, begun) - empty_points_.begin());
    };
    std::ranges::stable_sort(fifo_, {}, segment_of);
    // Each tuple holds an operation's linearization point, two tie-breakers and the operation's id.
    std::vector<std::tuple<Position, size_t, size_t, OperationId>> points;
    points.reserve(ids_.size());
    for (size_t i = 0; i < empty_.size(); ++i) points.emplace_back(empty_points_[i], 2 * i + 1, 0, empty_[i]);
    Position enqueued = 0, dequeued = 0;
    for (const uint32_t index : fifo_) {
      const Element& e = elements_[index];
      const size_t segment = segment_of(index);
      enqueued = std::max({enqueued, e.enqueue_invoke, segment == 0 ? 0 : empty_points_[segment - 1]});
      dequeued = std::max({dequeued, enqueued, e.dequeue_invoke});
      points.emplace_back(enqueued, 2 * segment, points.size(), e.enqueue);
      if (dequeued != kAfterAll) points.emplace_back(dequeued, 2 * segment, points.size(), e.dequeue);
    }
    std::sort(points.begin(), points.end());
    Order order;
    order.reserve(points.size());
    for (const auto& point : points) order.push_back(std::get<3>(point));
    return order;
  }

  const History& history_;
  const std::span<const OperationId> ids_;
  absl::flat_hash_map<Value, size_t> index_;  // Maps each value to its index in elements_, until elements_ is sorted.
  std::vector<Element> elements_;             // The elements are sorted by the completion of their enqueues.
  std::vector<OperationId> unanswered_;       // Lists the dequeues of unknown outcome.
  std::vector<OperationId> empty_;            // Lists the dequeues that returned nil.
  std::vector<Position> empty_points_;        // Holds the ascending points at which the dequeues in empty_ take effect.
  std::vector<uint32_t> fifo_;                // Lists indices into elements_ in queue order.
  Answer answer_;
};

}  // namespace

Answer CheckQueue(const History& history, std::span<const OperationId> ids, bool want_order) {
  return QueueCheck(history, ids).Run(want_order);
}

}  // namespace lockstep::linearizability
