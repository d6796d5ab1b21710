#include "sim/incident/bounds.h"

#include <algorithm>
#include <deque>

namespace lockstep::sim {

Bounds::Bounds(const Survey& survey, std::optional<int64_t> wall_error_micros)
    : links_(survey.stints.size() + 1), is_steady_(links_.size(), true), is_set_back_(links_.size()) {
  const size_t wall = survey.stints.size();
  for (size_t at = 0; at < wall; ++at) is_set_back_[at] = survey.stints[at].is_set_back;
  const auto add = [this](size_t from, size_t to, int64_t sent, int64_t received) {
    if (!is_set_back_[from] && !is_set_back_[to]) links_[to][from].push_back({sent, received});
  };
  for (const Passage& message : survey.messages)
    add(message.from, message.to, message.sent_micros, message.received_micros);
  for (size_t at = 0; at < wall; ++at) {
    const Stint& stint = survey.stints[at];
    is_steady_[at] = !stint.is_set_back;
    if (survey.HasPredecessor(at)) add(at - 1, at, survey.stints[at - 1].last_micros + 1, stint.first_micros);
    if (!wall_error_micros.has_value()) continue;
    const int64_t error = *wall_error_micros / 2 + 1'000;  // Wall clocks are recorded in whole milliseconds.
    for (const Stint::WallReading& reading : stint.walls) {
      add(wall, at, reading.wall_micros - error, reading.own_micros);
      add(at, wall, reading.own_micros, reading.wall_micros + error);
    }
  }
  for (auto& [from, link] : links_[wall]) std::ranges::sort(link, {}, &Point::received_micros);
  FindUnsteady();
  for (size_t to = 0; to < links_.size(); ++to) {
    for (auto& [from, link] : links_[to]) link = Tightest(link, is_steady_[from] && is_steady_[to]);
  }
}

int64_t Bounds::Extend(const Point& point, int64_t micros) {
  const int64_t elapsed = micros - point.received_micros;
  return point.sent_micros + elapsed - DriftMicros(elapsed);
}

Bounds::Link Bounds::Tightest(const Link& link, bool is_steady) {
  Link kept;
  for (const Point& point : link) {
    if (!kept.empty() && Follow(kept, is_steady, point.received_micros) >= point.sent_micros) continue;
    while (is_steady && !kept.empty() && Extend(point, kept.back().received_micros) >= kept.back().sent_micros)
      kept.pop_back();
    kept.push_back(point);
  }
  return kept;
}

std::optional<int64_t> Bounds::Follow(const Link& link, bool is_steady, int64_t micros) {
  const auto next = std::ranges::upper_bound(link, micros, {}, &Point::received_micros);
  std::optional<int64_t> bound;
  if (next != link.begin()) bound = is_steady ? Extend(*std::prev(next), micros) : std::prev(next)->sent_micros;
  if (next != link.end() && is_steady) bound = std::max(bound, std::optional(Extend(*next, micros)));
  return bound;
}

void Bounds::FindUnsteady() {
  for (size_t to = 0; to + 1 < links_.size(); ++to) {
    for (const auto& [from, link] : links_[to]) {
      const auto back = links_[from].find(to);
      if (back == links_[from].end()) continue;
      const Link tightest = Tightest(link, /*is_steady=*/true);
      const auto refutes = [&](const Point& reply) {
        return Follow(tightest, /*is_steady=*/true, reply.sent_micros) > reply.received_micros + 1;
      };
      if (std::ranges::any_of(back->second, refutes)) is_steady_[to] = is_steady_[from] = false;
    }
  }
}

Bounds::Readings Bounds::Search(size_t stint, int64_t micros) const {
  Readings readings(links_.size());
  readings[stint] = micros;
  std::deque<size_t> queue = {stint};
  // A search that ends early has only found weaker bounds.
  for (size_t budget = 8 * links_.size(); !queue.empty() && budget > 0; --budget, queue.pop_front()) {
    const size_t to = queue.front();
    for (const auto& [from, link] : links_[to]) {
      const std::optional<int64_t> bound = Follow(link, is_steady_[from] && is_steady_[to], *readings[to]);
      if (from == stint || bound <= readings[from]) continue;
      readings[from] = bound;
      queue.push_back(from);
    }
  }
  return readings;
}

std::optional<int64_t> Bounds::Before(size_t earlier, size_t later, int64_t micros) {
  if (is_set_back_[earlier] || is_set_back_[later]) return std::nullopt;
  if (earlier == later) return micros;
  // One search serves all questions about a short interval.
  constexpr int64_t kIntervalMicros = 10'000;
  constexpr size_t kSearchesMax = 1024;
  const int64_t from = micros - (micros % kIntervalMicros + kIntervalMicros) % kIntervalMicros;
  if (searched_.size() > kSearchesMax) searched_.clear();
  const auto [search, is_new] = searched_.try_emplace({later, from});
  if (is_new) search->second = Search(later, from);
  const std::optional<int64_t> bound = search->second[earlier];
  if (!bound.has_value() || !is_steady_[earlier] || !is_steady_[later]) return bound;
  return Extend({*bound, from}, micros);
}

}  // namespace lockstep::sim
