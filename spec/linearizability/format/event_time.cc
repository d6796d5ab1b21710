#include "spec/linearizability/format/event_time.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "spec/linearizability/format/event_order.h"

namespace lockstep::linearizability::format {

Times TimesOf(const HistoryFile& file) {
  const std::vector<int64_t>& times = file.times;
  if (times.size() < file.history.event_count() ||
      std::any_of(times.begin(), times.end(), [](int64_t t) { return t < 0; })) {
    return Times::kNone;
  }
  if (std::is_sorted(times.begin(), times.end())) return Times::kForward;
  // The file may concatenate the logs of several clients. A new log then begins wherever the timestamps decrease, and
  // no process appears in two logs. `log_of` maps each process to its log.
  absl::flat_hash_map<uint32_t, size_t> log_of;
  size_t log = 0;
  int64_t last = times.front();
  for (const OrderedEvent& event : EventsInOrder(file.history)) {
    if (times[event.position] < last) ++log;
    last = times[event.position];
    const auto [it, fresh] = log_of.try_emplace(file.history.operation(event.id).process, log);
    if (!fresh && it->second != log) return Times::kBack;
  }
  return Times::kJoined;
}

std::vector<uint32_t> TimeOrder(std::span<const TimedEvent> events) {
  // Rank orders the events that share a timestamp. Among one process's events at that timestamp, the first has
  // rank kFirst if it is an invocation, and the last has rank kLast if it is a completion. The rest have kMiddle.
  enum Rank : uint8_t { kFirst, kMiddle, kLast };
  struct Place {
    long double time;
    Rank rank;
    uint32_t process;
  };
  std::vector<Place> places(events.size());
  absl::flat_hash_map<uint32_t, uint32_t> previous_of;
  for (uint32_t i = 0; i < events.size(); ++i) {
    const TimedEvent& event = events[i];
    places[i] = {event.time, event.invokes ? kFirst : kLast, event.process};
    const auto [previous, is_first] = previous_of.try_emplace(event.process, i);
    if (Place& before = places[previous->second]; !is_first && event.time <= before.time) {
      places[i].time = before.time;
      if (event.invokes) places[i].rank = kMiddle;
      if (before.rank == kLast) before.rank = kMiddle;
    }
    previous->second = i;
  }
  std::vector<uint32_t> order(events.size());
  std::iota(order.begin(), order.end(), 0u);
  const auto key = [&](uint32_t i) {
    return std::tuple(places[i].time, places[i].rank, places[i].rank == kMiddle ? places[i].process : 0, i);
  };
  std::sort(order.begin(), order.end(), [&](uint32_t a, uint32_t b) { return key(a) < key(b); });
  return order;
}

void OrderByTime(HistoryFile* file) {
  std::vector<TimedEvent> events(file->times.size());
  for (const OrderedEvent& event : EventsInOrder(file->history)) {
    events[event.position] = {static_cast<long double>(file->times[event.position]),
                              file->history.operation(event.id).process, event.type == Event::Type::kInvoke};
  }
  Reorder(TimeOrder(events), file);
}

void Reorder(std::span<const Position> order, HistoryFile* file) {
  std::vector<Position> moved(order.size());
  std::vector<int64_t> times(file->times.size());
  for (Position to = 0; to < order.size(); ++to) {
    moved[order[to]] = to;
    if (!times.empty()) times[to] = file->times[order[to]];
  }
  for (Note& note : file->notes) note.position = note.position < moved.size() ? moved[note.position] : note.position;
  file->history = file->history.Reordered(moved);
  file->times = std::move(times);
}

}  // namespace lockstep::linearizability::format
