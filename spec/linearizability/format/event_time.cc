#include "spec/linearizability/format/event_time.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <numeric>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "spec/linearizability/format/event_order.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

// Returns the time of each event, or NaN. It does not matter when a client gave up on an operation.
std::vector<long double> ExactTimesOf(const HistoryFile& file) {
  std::vector<long double> times = file.exact_times;
  for (size_t i = times.size(); i < file.times.size(); ++i)
    times.push_back(file.times[i] < 0 ? NAN : static_cast<long double>(file.times[i]));
  times.resize(file.history.event_count(), NAN);
  for (OperationId id = 0; id < file.history.size(); ++id) {
    const Position told = file.history.operation(id).complete == kNever ? file.history.told_unknown(id) : kNever;
    if (told != kNever && std::isnan(times[told])) times[told] = times[told - 1];
  }
  return times;
}

// Removes the name of a zone, which Go and Java write after its offset.
void DropZoneName(std::string* text) {
  if (text->ends_with(']')) text->erase(std::min(text->find('['), text->size()));
  text->erase(std::min(text->find(" m="), text->size()));  // Go adds its monotonic clock.
  const size_t last = text->rfind(' ');
  if (last == std::string::npos) return;
  const size_t before = text->rfind(' ', last - 1);
  if (before != std::string::npos && ((*text)[before + 1] == '+' || (*text)[before + 1] == '-')) {
    text->erase(last);
  } else if (text->ends_with(" UTC")) {
    text->erase(last) += 'Z';
  }
}

}  // namespace

Datum TimeDatum(const Data& data, uint32_t index) {
  constexpr int64_t kBillion = 1'000'000'000;
  Datum datum = data[index];
  if (datum.kind != Datum::Kind::kMap || datum.integer != 4 || datum.next != index + 5) return datum;
  const auto part = [&](std::string_view prefix, int64_t limit) -> std::optional<int64_t> {
    for (const uint32_t key : {index + 1, index + 3}) {
      const Datum& value = data[key + 1];
      if (Normalized(data[key].text).starts_with(prefix) && value.kind == Datum::Kind::kInteger && value.integer >= 0 &&
          value.integer < limit)
        return value.integer;
    }
    return std::nullopt;
  };
  const std::optional<int64_t> seconds = part("sec", 9 * kBillion), nanoseconds = part("nano", kBillion);
  if (!seconds || !nanoseconds) return datum;
  datum.kind = Datum::Kind::kInteger;
  datum.integer = *seconds * kBillion + *nanoseconds;
  return datum;
}

std::optional<Instant> ParseInstant(const Datum& datum) {
  if (datum.kind == Datum::Kind::kInteger) return Instant{static_cast<long double>(datum.integer)};
  if (datum.kind != Datum::Kind::kNumber && datum.kind != Datum::Kind::kText) return std::nullopt;
  const char* const last = datum.text.data() + datum.text.size();
  long double number = 0;
  const auto [end, error] = std::from_chars(datum.text.data(), last, number);
  if (error == std::errc() && end == last && std::isfinite(number)) return Instant{number};
  constexpr size_t kDateSize = 10;
  if (datum.text.size() <= kDateSize || (datum.text[4] != '-' && datum.text[4] != '/')) return std::nullopt;
  std::string text(datum.text);
  if (text[kDateSize] == ' ') text[kDateSize] = 'T';
  std::replace(text.begin(), text.begin() + kDateSize, '/', '-');
  std::ranges::replace(text, ',', '.');
  DropZoneName(&text);
  for (const Instant::Form form : {Instant::kDateWithZone, Instant::kDateWithoutZone}) {
    absl::Time time;
    const char* const format = form == Instant::kDateWithZone ? "%Y-%m-%d%ET%H:%M:%E*S %Ez" : "%Y-%m-%d%ET%H:%M:%E*S";
    if (absl::ParseTime(format, text, &time, nullptr))
      return Instant{static_cast<long double>(absl::ToUnixNanos(time)), form};
  }
  return std::nullopt;
}

Times TimesOf(const HistoryFile& file) {
  if (file.times.empty()) return Times::kNone;
  std::vector<long double> times = ExactTimesOf(file);
  const bool lacks_some = std::erase_if(times, [](long double time) { return std::isnan(time); }) != 0;
  if (std::is_sorted(times.begin(), times.end())) return lacks_some ? Times::kNone : Times::kForward;
  if (lacks_some) return Times::kPartial;
  // The file may concatenate the logs of several clients. A new log then begins wherever the timestamps decrease, and
  // no process appears in two logs. `log_of` maps each process to its log.
  absl::flat_hash_map<uint32_t, size_t> log_of;
  size_t log = 0;
  long double last = times.front();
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
  const std::vector<long double> times = ExactTimesOf(*file);
  std::vector<TimedEvent> events(times.size());
  for (const OrderedEvent& event : EventsInOrder(file->history)) {
    events[event.position] = {times[event.position], file->history.operation(event.id).process,
                              event.type == Event::Type::kInvoke};
  }
  Reorder(TimeOrder(events), file);
}

void Reorder(std::span<const Position> order, HistoryFile* file) {
  std::vector<Position> moved(order.size());
  std::vector<int64_t> times(file->times.size());
  std::vector<long double> exact_times(file->exact_times.size());
  for (Position to = 0; to < order.size(); ++to) {
    moved[order[to]] = to;
    if (!times.empty()) times[to] = file->times[order[to]];
    if (!exact_times.empty()) exact_times[to] = file->exact_times[order[to]];
  }
  for (Note& note : file->notes) note.position = note.position < moved.size() ? moved[note.position] : note.position;
  file->history = file->history.Reordered(moved);
  file->times = std::move(times);
  file->exact_times = std::move(exact_times);
}

}  // namespace lockstep::linearizability::format
