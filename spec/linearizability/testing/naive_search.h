// A checker for models with several next states that tries every order and every choice, and shares nothing with the
// engines. It is for histories of about ten operations.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_NAIVE_SEARCH_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_NAIVE_SEARCH_H_

#include <algorithm>
#include <cstdint>
#include <random>
#include <span>
#include <vector>

#include "spec/linearizability/own_history.h"

namespace lockstep::linearizability {

// Returns true if an order from `state` on explains all responses up to `event`. `taken` has a bit for each operation
// that has taken effect. next(state, id) returns the states that an operation can leave.
template <typename State, typename Next>
bool HasOrderUpTo(std::span<const Span> spans, Position event, const State& state, const Next& next,
                  uint32_t taken = 0) {
  Position deadline = kNever;
  for (OperationId id = 0; id < spans.size(); ++id) {
    if ((taken >> id & 1U) == 0) deadline = std::min(deadline, spans[id].complete);
  }
  if (deadline > event) return true;
  for (OperationId id = 0; id < spans.size(); ++id) {
    if ((taken >> id & 1U) != 0 || spans[id].invoke > deadline) continue;
    for (const State& after : next(state, id)) {
      if (HasOrderUpTo(spans, event, after, next, taken | 1U << id)) return true;
    }
  }
  return false;
}

// Returns the first event that no order explains, or kNever.
template <typename State, typename Next>
Position NaiveFirstImpossible(std::span<const Span> spans, const State& initial, const Next& next) {
  for (Position event = 0; event < 2 * spans.size(); ++event) {
    if (!HasOrderUpTo(spans, event, initial, next)) return event;
  }
  return kNever;
}

// Returns the operations of three clients. About one in six gets no response. The events are numbered without gaps.
inline std::vector<Span> RandomSpans(std::mt19937& random, size_t count) {
  std::vector<Span> spans;
  std::vector<size_t> open;
  for (Position event = 0; spans.size() < count || !open.empty();) {
    if (const size_t client = random() % 3; client < open.size()) {
      if (random() % 6 != 0) spans[open[client]].complete = event++;
      open.erase(open.begin() + static_cast<std::ptrdiff_t>(client));
    } else if (spans.size() < count) {
      open.push_back(spans.size());
      spans.push_back({event++, kNever});
    }
  }
  return spans;
}

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TESTING_NAIVE_SEARCH_H_
