#include "spec/linearizability/format/record_list.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

struct PorcupineEvent {
  bool returns = false;
  uint32_t id, value, time;
  std::vector<Fields::Field> others;
};

std::optional<PorcupineEvent> AsPorcupineEvent(const Data& data, uint32_t root) {
  const ReadOptions none;
  Fields fields(data, root, none.map, none.ignored_fields);
  const uint32_t kind = fields.Take("", {root}, {"kind"});
  PorcupineEvent event{false, fields.Take("", {root}, {"id"}), fields.Take("", {root}, {"value"}),
                       TakeEventTime(fields, root)};
  if (kind == Fields::kAbsent || event.id == Fields::kAbsent) return std::nullopt;
  if (fields.Take("", {root}, {"f", "op", "operation"}) != Fields::kAbsent) return std::nullopt;
  const std::string word = Normalized(Spelling(data[kind]));
  event.returns = IsOneOf(word, {"true", "1", "return", "returnevent"});
  if (!event.returns && !IsOneOf(word, {"false", "0", "call", "callevent"})) return std::nullopt;
  event.others = fields.Left();
  return event;
}

// PartCounter counts the parts that have records, and passes on what the reader ignores.
class PartCounter final : public EventTaker {
 public:
  explicit PartCounter(EventTaker& taker) : taker_(taker) {}
  absl::Status Add(const Data&, Event) override { return absl::OkStatus(); }
  absl::Status AddHeader(const Data&, uint32_t) override { return absl::OkStatus(); }
  void BeginPart() override { is_counted_ = false; }
  void Ignore(std::string_view what) override { taker_.Ignore(what); }
  void NoteRecord() { parts_ += !std::exchange(is_counted_, true); }
  size_t parts() const { return parts_; }

 private:
  EventTaker& taker_;
  size_t parts_ = 0;
  bool is_counted_ = false;
};

void CopyValue(const Data& from, uint32_t value, Data& data) {
  for (uint32_t i = value, shift = data.size() - value; i < from[value].next; ++i) data.AddShifted(from[i], shift);
}

bool AreSameValues(const Data& a, uint32_t i, const Data& b, uint32_t j) {
  if (a[i].next - i != b[j].next - j) return false;
  for (const uint32_t end = a[i].next; i < end; ++i, ++j) {
    if (a[i].kind != b[j].kind || Spelling(a[i]) != Spelling(b[j]) || a[i].cell != b[j].cell) return false;
  }
  return true;
}

}  // namespace

bool IsPorcupineEvent(const Data& data, uint32_t root) {
  const std::optional<PorcupineEvent> event = AsPorcupineEvent(data, root);
  return event && event->value != Fields::kAbsent && data[event->value].kind == Datum::Kind::kMap;
}

RecordList::RecordList(const Source& source, size_t begin, const ReadOptions& options) : options_(options) {
  for (const Source& file : source.Parts()) {
    Part& part = parts_.emplace_back(Part{file, source.is_joined() ? file.begin() : begin});
    part.csv = CsvTable::At(part.source, part.begin);
  }
}

absl::Status RecordList::Scan(EventTaker& taker) {
  PartCounter counter(taker);
  for (const Part& part : parts_) {
    counter.BeginPart();
    const absl::Status status = ReadJsonRecords(part.source, part.begin, options_, counter, [&](const Data& data) {
      counter.NoteRecord();
      const absl::Status scanned = ScanObject(data);
      if (!scanned.ok() || !lacks_times_ || counter.parts() == 1) return scanned;
      return part.source.ErrorAt(data[0].offset, "the events of several logs can be ordered only if each has a time");
    });
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

uint32_t RecordList::TimeOfPaired(const Data& data) const {
  Fields fields(data, 0, options_.map, options_.ignored_fields);
  const uint32_t time = TakeEventTime(fields, 0);
  return time != Fields::kAbsent && ParseInstant(TimeDatum(data, time)) ? time : Fields::kAbsent;
}

absl::Status RecordList::ScanObject(const Data& data) {
  const Source& source = parts_.back().source;
  const size_t offset = data[0].offset;
  const FieldMap& map = options_.map;
  if (places_.empty()) has_events_ = map.pair.empty() && IsPorcupineEvent(data, 0);
  if (has_events_) {
    const std::optional<PorcupineEvent> event = AsPorcupineEvent(data, 0);
    if (!event) return source.Expected(offset, "an event with a Kind and an Id, like the first one");
    const std::string id = Spelling(data[event->id]);
    if (!event->returns && open_.contains(id))
      return source.ErrorAt(offset, "a call with this Id is still open; give each operation its own");
    return ScanEvent(offset, id, event->returns, event->time == Fields::kAbsent ? nullptr : &data[event->time]);
  }
  if (map.pair.empty()) return places_.push_back({offset}), absl::OkStatus();
  const uint32_t id = FieldOf(data, 0, map.pair), phase = FieldOf(data, 0, map.phase), time = TimeOfPaired(data);
  const bool needs_time = std::ranges::count(map.paths, "time", &FieldMap::Entries::value_type::first) != 0 ||
                          (!places_.empty() && !lacks_times_);
  if (id == Fields::kAbsent || phase == Fields::kAbsent || (needs_time && time == Fields::kAbsent))
    return source.Expected(offset, "an event with the fields of --map pair=, phase= and time=");
  const bool returns = !IsOneOf(Normalized(map.OutcomeOf(data[phase])), {"invoke", "call"});
  if (returns && return_phases_.size() < 2) return_phases_.insert(Spelling(data[phase]));
  const Datum instant = time == Fields::kAbsent ? Datum() : TimeDatum(data, time);
  return ScanEvent(offset, Spelling(data[id]), returns, time == Fields::kAbsent ? nullptr : &instant);
}

absl::Status RecordList::ScanEvent(size_t offset, const std::string& id, bool returns, const Datum* time) {
  lacks_times_ = lacks_times_ || time == nullptr;
  if (const std::optional<Instant> instant = time == nullptr ? std::nullopt : ParseInstant(*time)) {
    has_equal_times_ = has_equal_times_ || instant->value == last_time_;
    times_decrease_ = times_decrease_ || (last_time_ && instant->value < *last_time_);
    last_time_ = instant->value;
  }
  if (!returns) {
    open_[id] = places_.size();
    return places_.push_back({offset}), absl::OkStatus();
  }
  const auto call = open_.extract(id);
  if (call.empty())
    return parts_.back().source.ErrorAt(offset, "no open call has the Id of this return; record the call first");
  places_[call.mapped()].return_offset = offset;
  places_[call.mapped()].calls_before_return = static_cast<int64_t>(places_.size());
  return absl::OkStatus();
}

// Scan has checked the syntax.
void RecordList::LoadObject(size_t offset, Data& data) const {
  data.Clear();
  const Part& part = *std::prev(std::ranges::upper_bound(parts_, offset, {}, &Part::begin));
  if (part.csv) {
    part.csv->ReadRow(&offset, data).IgnoreError();
  } else {
    JsonScanner(part.source.text(), offset).Read(data);
  }
}

void RecordList::LoadPair(size_t record, Data& data) {
  constexpr uint32_t kAbsent = Fields::kAbsent;
  const Place& place = places_[record];
  const bool has_return = place.return_offset != 0;
  LoadObject(place.offset, call_);
  LoadObject(has_return ? place.return_offset : place.offset, return_);
  data.Clear();
  data.Begin(Datum::Kind::kMap, place.offset);
  int64_t children = 0;
  const auto add_name = [&](std::string_view name) { children += 2, data.Add(Datum::Kind::kText, place.offset, name); };
  const auto has = [&](std::string_view name) {
    return FieldOf(call_, 0, name) != kAbsent || FieldOf(return_, 0, name) != kAbsent;
  };
  // The order of one log says more than times that are equal.
  const bool uses_order = lacks_times_ || (has_equal_times_ && !times_decrease_ && parts_.size() == 1);
  const uint32_t call_time = TimeOfPaired(call_), return_time = TimeOfPaired(return_);
  add_name("call");
  uses_order ? data.Add(Datum::Kind::kInteger, place.offset, {}, 2 * static_cast<int64_t>(record))
             : CopyValue(call_, call_time, data);
  add_name("return");
  if (!has_return || uses_order) {
    data.Add(has_return ? Datum::Kind::kInteger : Datum::Kind::kNil, place.offset, {},
             2 * place.calls_before_return - 1);
  } else {
    CopyValue(return_, return_time, data);
  }
  // A field of the call may be a placeholder for that of the return.
  bool reads = false;
  for (uint32_t i = 1; i < call_.size(); ++i)
    reads |= KindOf(options_.map.FunctionOf(call_[i])) == OperationKind::kRead && call_[i].text.size() > 1;
  const auto is_placeholder = [&](uint32_t value) {
    return call_[value].kind == Datum::Kind::kNil ||
           (reads && IsZeroValue(call_, value) && Normalized(call_[value - 1].text) == "value");
  };
  for (uint32_t key = 1; key < call_[0].next; key = call_[key + 1].next) {
    if (key + 1 == call_time || call_[key].text == options_.map.phase) continue;
    if (has_return && is_placeholder(key + 1) && FieldOf(return_, 0, call_[key].text) != kAbsent) continue;
    add_name(call_[key].text);
    CopyValue(call_, key + 1, data);
  }
  for (uint32_t key = 1; has_return && key < return_[0].next; key = return_[key + 1].next) {
    std::string_view name = return_[key].text;
    const Datum& value = return_[key + 1];
    const uint32_t asked = FieldOf(call_, 0, name);
    if (key + 1 == return_time) continue;
    if (name == options_.map.phase) {
      // A phase that all returns share only says that they are returns.
      const bool is_plain =
          return_phases_.size() == 1 && StatusWord(options_.map.OutcomeOf(value)) == OutcomeWord::kOther;
      if (is_plain || Normalized(value.text) == "return") continue;
      name = !has("outcome") ? "outcome" : !has("status") ? "status" : name;
    } else if (asked != kAbsent && !is_placeholder(asked)) {
      if (value.kind == Datum::Kind::kNil && !IsZeroValue(call_, asked)) continue;
      if (AreSameValues(call_, asked, return_, key + 1)) continue;
      name = Normalized(name) == "value" && !has("output") ? "output" : data.Keep(std::string(name) + "@return");
    }
    add_name(name);
    CopyValue(return_, key + 1, data);
  }
  data.End(0, children);
}

void RecordList::Load(size_t record, Data& data) {
  const Place& place = places_[record];
  if (!options_.map.pair.empty()) return LoadPair(record, data);
  if (!has_events_) return LoadObject(place.offset, data);
  data.Clear();
  data.Begin(Datum::Kind::kMap, place.offset);
  int64_t children = 0;
  const auto add = [&](std::string_view name, const Data& from, uint32_t value, int64_t otherwise) {
    children += 2;
    data.Add(Datum::Kind::kText, place.offset, name);
    if (value == Fields::kAbsent) return data.Add(Datum::Kind::kInteger, place.offset, {}, otherwise);
    CopyValue(from, value, data);
  };
  LoadObject(place.offset, call_);
  const PorcupineEvent call = *AsPorcupineEvent(call_, 0);
  // Without times, the order of the events counts. Returns that no call separates may share a time.
  add("call", call_, call.time, 2 * static_cast<int64_t>(record));
  if (call.value != Fields::kAbsent) add("input", call_, call.value, 0);
  for (const Fields::Field& field : call.others) add(call_[field.key].text, call_, field.key + 1, 0);
  if (place.return_offset == 0) {
    children += 2;
    data.Add(Datum::Kind::kText, place.offset, "return");
    data.Add(Datum::Kind::kNil, place.offset);
    return data.End(0, children);
  }
  LoadObject(place.return_offset, return_);
  const PorcupineEvent response = *AsPorcupineEvent(return_, 0);
  add("return", return_, call.time == Fields::kAbsent ? call.time : response.time, 2 * place.calls_before_return - 1);
  if (response.value != Fields::kAbsent) add("output", return_, response.value, 0);
  for (const Fields::Field& field : response.others) {
    const uint32_t same = FieldOf(call_, 0, return_[field.key].text);
    const Datum& value = return_[field.key + 1];
    const bool repeats =
        same != Fields::kAbsent && value.kind < Datum::Kind::kVector && Spelling(call_[same]) == Spelling(value);
    if (!repeats) add(return_[field.key].text, return_, field.key + 1, 0);
  }
  data.End(0, children);
}

}  // namespace lockstep::linearizability::format
