#include "spec/linearizability/format/intervals.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <queue>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/record_conventions.h"
#include "spec/linearizability/format/record_list.h"

namespace lockstep::linearizability::format {
namespace {

// The file is read in two passes. An Interval holds what the first pass keeps of a record. The second pass parses the
// record again for its invocation and for its completion.
struct Interval {
  long double begin = 0;
  long double end = 0;
  size_t record = 0;
  uint32_t line = 0;
  uint32_t client = 0;  // Indexes the file's list of clients.
  uint32_t lane = 0;
  uint32_t function = 0;
  bool is_unknown = false;
  bool is_blank = false;
  bool is_silent = false;
};

template <typename T>
using MinHeap = std::priority_queue<T, std::vector<T>, std::greater<>>;

// A lane is a sequence of one client's operations that do not overlap. Client assigns each operation to the
// lowest-numbered lane that has no operation in progress.
struct Client {
  bool is_sequential = true;  // Is true if the client has an id and its operations overlap at most in their end points.
  bool is_named = true;
  Interval* previous = nullptr;
  MinHeap<std::pair<long double, uint32_t>> busy;  // Orders the busy lanes by the end of their last operation.
  MinHeap<uint32_t> idle;

  uint32_t TakeLane(const Interval& interval, bool may_touch) {
    while (!busy.empty() && (busy.top().first < interval.begin || (may_touch && busy.top().first == interval.begin))) {
      idle.push(busy.top().second);
      busy.pop();
    }
    if (idle.empty()) idle.push(static_cast<uint32_t>(busy.size()));
    const uint32_t lane = idle.top();
    idle.pop();
    busy.emplace(interval.is_unknown ? -HUGE_VALL : interval.end, lane);
    return lane;
  }
};

// Assigns each operation to a lane (a sequence of non-overlapping operations) of its client. Returns true if a
// sequential client begins an operation exactly when its previous one ends. Requires: `intervals` are sorted by their
// begin time.
bool AssignLanes(Ties ties, std::vector<Interval>& intervals, std::vector<Client>& clients) {
  for (Interval& interval : intervals) {
    Client& client = clients[interval.client];
    // A client that goes on has given up on its last operation, whatever end the record states.
    if (client.previous != nullptr && client.previous->is_unknown)
      client.previous->end = std::min(client.previous->end, interval.begin);
    if (client.previous != nullptr && client.previous->end > interval.begin) client.is_sequential = false;
    client.previous = &interval;
  }
  bool has_ties = false;
  for (Client& client : clients) client.previous = nullptr;
  for (Interval& interval : intervals) {
    Client& client = clients[interval.client];
    has_ties = has_ties || (client.is_sequential && client.previous != nullptr && !client.previous->is_unknown &&
                            client.previous->end == interval.begin);
    client.previous = &interval;
    interval.lane = client.TakeLane(interval, client.is_sequential && ties == Ties::kClientOrder);
  }
  return has_ties;
}

// Returns the events in time order. Event 2i is the invocation of intervals[i], and event 2i + 1 is its completion.
std::vector<uint32_t> EventsByTime(const std::vector<Interval>& intervals) {
  std::map<std::pair<uint32_t, uint32_t>, uint32_t> processes;
  std::vector<TimedEvent> events;
  events.reserve(2 * intervals.size());
  for (const Interval& interval : intervals) {
    const auto fresh = static_cast<uint32_t>(processes.size());
    const uint32_t process = processes.try_emplace({interval.client, interval.lane}, fresh).first->second;
    events.push_back({interval.begin, process, true});
    events.push_back({interval.end, process, false});
  }
  return TimeOrder(events);
}

}  // namespace

absl::Status ReadIntervals(const Source& source, EventTaker& taker, const ReadOptions& options, bool* has_ties,
                           HistoryFile* notes) {
  RecordList records(source, options);
  if (absl::Status status = records.Scan(taker); !status.ok()) return status;
  RecordConventions conventions(options);
  std::vector<Interval> intervals;
  std::vector<Client> clients;
  std::map<std::tuple<bool, uint32_t, std::string>, uint32_t> client_numbers;
  Data data;
  IntervalRecord record;
  const auto parse = [&](size_t index, EventTaker* reporter, RecordContext context) {
    context.clocks = records.clocks();
    return ParseIntervalRecord(source, options, data, records.Load(index, data), reporter, &record, context);
  };
  const auto client_of = [&](const Event& event) {
    const auto [client, is_new] = client_numbers.try_emplace(
        {event.process_told, event.process, std::string(event.process_name)}, static_cast<uint32_t>(clients.size()));
    if (is_new) clients.push_back({.is_sequential = event.process_told, .is_named = event.process_told});
    return client->second;
  };
  LineCounter lines(source.text());
  for (size_t index = 0; index < records.size(); ++index) {
    if (absl::Status parsed = parse(index, nullptr, {}); !parsed.ok()) return parsed;
    intervals.push_back({record.begin, record.end, index, lines.LineOf(records.offset(index)),
                         client_of(record.invocation), 0, conventions.Add(record),
                         record.completion.type == Event::Type::kInfo, record.is_blank, record.is_silent});
  }
  for (Interval& interval : intervals) {
    if (!interval.is_blank) continue;
    const RecordContext context = conventions.ContextOf(interval.function, 0);
    if (context.never == interval.end || (interval.is_silent && context.silence_is_unknown)) interval.is_unknown = true;
  }
  if (notes != nullptr) conventions.Describe(notes);
  if (notes != nullptr) notes->has_clients = !client_numbers.contains({false, 0, ""});

  std::vector<uint32_t> order(2 * intervals.size());
  if (options.order == EventOrder::kFile && !records.has_pairs()) {
    std::iota(order.begin(), order.end(), 0u);
  } else {
    std::ranges::stable_sort(intervals, {}, [](const Interval& i) { return std::pair(i.begin, i.end); });
    const bool touches = AssignLanes(options.ties.value_or(Ties::kOverlap), intervals, clients);
    if (has_ties != nullptr) *has_ties = touches;
    for (const Interval& interval : intervals) {
      const Client& client = clients[interval.client];
      if (notes != nullptr && client.is_named && !client.is_sequential) notes->splits_clients = true;
    }
    order = EventsByTime(intervals);
  }
  for (const uint32_t index : order) {
    const Interval& interval = intervals[index / 2];
    const RecordContext context = conventions.ContextOf(interval.function, interval.line);
    if (absl::Status parsed = parse(interval.record, index % 2 == 0 ? &taker : nullptr, context); !parsed.ok())
      return parsed;
    Event& event = index % 2 == 0 ? record.invocation : record.completion;
    event.line = interval.line;
    event.lane = interval.lane;
    // Every event counts as having a process id. If the record has no client id, the id is the number of its lane,
    // which is the sequence of non-overlapping operations that it was assigned to.
    event.process_told = true;
    if (absl::Status added = taker.Add(data, event); !added.ok()) return added;
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
