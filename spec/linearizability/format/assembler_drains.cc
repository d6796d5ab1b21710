// This part of Assembler reads a queue's drain, which dequeues until the queue is empty.
//
// The file does not say when each dequeue ran. In the ordered reading, they follow each other just before the drain
// ends, so a pass is certain. In the unordered reading, each may run at any time during the drain, so a violation is
// certain. The ordered reading is exact if no other event occurs during the drain.

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "spec/linearizability/format/assembler.h"
#include "spec/linearizability/format/event_time.h"

namespace lockstep::linearizability::format {

absl::Status Assembler::AddDrain(const Data& data, Event event) {
  event.f = "dequeue";
  const Operation* open = builder_.OpenOperation(event.process);
  if (event.type == Event::Type::kInvoke) ++unfinished_drains_;
  if (event.type != Event::Type::kOk || open == nullptr) return AddClientEvent(data, event, event.process);
  --unfinished_drains_;
  const Datum::Kind kind = event.value == Event::kAbsent ? Datum::Kind::kNil : data[event.value].kind;
  if (options_.independent || (kind != Datum::Kind::kVector && kind != Datum::Kind::kSet)) {
    return source_.ErrorAt(event.offset,
                           "the value of a successful drain must be the list of the elements that it removed");
  }
  const Operation first = *open;
  if (first.kind != OperationKind::kDequeue)
    return AddClientEvent(data, event, event.process);  // That reports the mismatch.
  const bool is_ordered = options_.drain_is_ordered.value_or(kind == Datum::Kind::kVector);
  drain_overlaps_ = drain_overlaps_ || (is_ordered && events_ != first.invoke + 1);
  std::vector<Value> results;
  for (const uint32_t element : data.ChildrenOf(event.value)) results.push_back(reader_.ToValue(data, element));
  results.push_back(kNil);
  const std::string name = ProcessName(event) + " drain";
  absl::Status status;
  const auto count = [&](const absl::Status& added) {
    status.Update(added);
    NoteTime(event);
    ++events_;
  };
  for (size_t i = 0; i < results.size(); ++i) {
    if (i != 0 && !is_ordered) {
      event.process_name = name;
      event.lane = events_;
      status.Update(NumberProcess(&event));
      drain_begins_[events_] = first.invoke;
    }
    if (i != 0) count(builder_.Invoke(event.process, {.kind = first.kind, .key = first.key, .line = LineOf(event)}));
    count(builder_.Complete(event.process, {.result = results[i], .line = LineOf(event)}));
  }
  return status.ok() ? status : source_.ErrorAt(event.offset, std::string(status.message()));
}

void Assembler::FinishDrains(HistoryFile* file) const {
  if (unfinished_drains_ != 0) {
    file->caveats.push_back(
        {"a drain did not succeed, and may have removed any number of elements; record each of its dequeues", "",
         Reading::Overturns::kViolation});
  }
  if (drain_overlaps_ && !options_.drain_is_ordered) {
    file->doubts.push_back({"if a drain removes its elements in order, just before it ends", "--drain=ordered",
                            "if it removes them in any order while it runs", "--drain=unordered", options_,
                            Reading::Overturns::kViolation});
    file->doubts.back().other.drain_is_ordered = false;
  }
  if (drain_begins_.empty()) return;
  const auto place = [&](Position event) { return drain_begins_.contains(event) ? drain_begins_.at(event) : event; };
  std::vector<Position> order(events_);
  std::iota(order.begin(), order.end(), 0u);
  std::ranges::stable_sort(order, {}, place);
  for (Position event = 0; event < file->times.size(); ++event) file->times[event] = file->times[place(event)];
  for (Position event = 0; event < file->exact_times.size(); ++event)
    file->exact_times[event] = file->exact_times[place(event)];
  Reorder(order, file);
}

}  // namespace lockstep::linearizability::format
