#include "spec/linearizability/format/record_list.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/layout.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

// Returns the value of the field of data[object] that has this normalized name, or Fields::kAbsent.
uint32_t FieldNamed(const Data& data, uint32_t object, std::string_view name) {
  for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next) {
    if (Normalized(data[key].text) == name) return data[key].next;
  }
  return Fields::kAbsent;
}

// Returns true for a return of Porcupine, false for a call, and nullopt for any other object.
std::optional<bool> PorcupineKind(const Data& data, uint32_t object) {
  const uint32_t kind = FieldNamed(data, object, "kind");
  if (kind == Fields::kAbsent || FieldNamed(data, object, "id") == Fields::kAbsent) return std::nullopt;
  const std::string word = Normalized(Spelling(data[kind]));
  if (IsOneOf(word, {"true", "1", "return", "returnevent"})) return true;
  return IsOneOf(word, {"false", "0", "call", "callevent"}) ? std::optional(false) : std::nullopt;
}

// Gives the fields of Porcupine's event the names of a call or a return.
void RenamePorcupineFields(Data& data, uint32_t object) {
  const std::optional<bool> returns = PorcupineKind(data, object);
  if (!returns) return;
  const uint32_t kind = FieldNamed(data, object, "kind"), value = FieldNamed(data, object, "value");
  data.at(FieldNamed(data, object, "id") - 1).text = "#pair";
  data.at(kind - 1).text = "#phase";
  data.at(kind).kind = Datum::Kind::kText;
  data.at(kind).text = *returns ? "return" : "call";
  if (value != Fields::kAbsent) data.at(value - 1).text = *returns ? "output" : "input";
}

// PartCounter counts the parts that have records, and passes on what the reader ignores.
class PartCounter final : public EventTaker {
 public:
  explicit PartCounter(EventTaker& taker) : taker_(taker) {}
  void BeginPart() override { is_counted_ = false; }
  void Ignore(std::string_view what) override { taker_.Ignore(what); }
  void NoteRecord() { parts_ += !std::exchange(is_counted_, true); }
  size_t parts() const { return parts_; }

 private:
  EventTaker& taker_;
  size_t parts_ = 0;
  bool is_counted_ = false;
};

}  // namespace

bool IsPorcupineEvent(const Data& data) {
  const uint32_t value = FieldNamed(data, 0, "value");
  const auto has = [&](std::string_view name) { return FieldNamed(data, 0, name) != Fields::kAbsent; };
  return PorcupineKind(data, 0).has_value() && value != Fields::kAbsent && data[value].kind == Datum::Kind::kMap &&
         !has("f") && !has("op") && !has("operation");
}

Pairing::Step Pairing::Add(Data& object) {
  if (finder_.layout() == Layout::kPorcupine) RenamePorcupineFields(renamed_ = object, 0);
  Data& data = finder_.layout() == Layout::kPorcupine ? renamed_ : object;
  const Fields& fields = finder_.Find(data, 0);
  const bool is_record = finder_.layout() == Layout::kRecords;
  const std::string client = is_record ? "" : fields.Joined(Role::kClient);
  if (fields.is_skipped || client == "nemesis") return {fields, false, false};
  if (is_record) return {fields, true, true};
  const FieldMap& map = finder_.options().map;
  const std::string link = fields.Joined(Role::kPair);
  std::map<std::string, Call>& calls = open_[link];
  // A return need not repeat the client if the link is unique.
  auto call = calls.find(client);
  if (call == calls.end() && calls.size() == 1 && (client.empty() || calls.begin()->first.empty()))
    call = calls.begin();
  const auto invokes = [&](const Field& field) {
    return (field.role == Role::kPhase || field.role == Role::kOutcome) &&
           WordOf(fields, field, map) == OutcomeWord::kInvoke;
  };
  // Without a phase, the first object with a link is the call.
  const bool is_first =
      !link.empty() && fields.Find(Role::kPhase) == nullptr && !map.HasOutcome("invoke") && call == calls.end();
  if (is_first || std::ranges::any_of(fields.all, invokes)) {
    // An earlier call with this link and this client stays without a response.
    calls[client] = {calls_++, fields.spelled_function, fields.QuotableTexts()};
    return {fields, true, false};
  }
  Step step{fields, false, true};
  if (call != calls.end()) step.call = std::move(calls.extract(call).mapped());
  if (calls.empty()) open_.erase(link);
  if (step.call && fields.spelled_function.empty()) finder_.Find(data, 0, returned_ = step.call->function);
  if (step.call) finder_.SetTextsOfCall(std::move(step.call->texts));
  return step;
}

RecordList::RecordList(const Source& source, const ReadOptions& options)
    : options_(options), finder_(options, LayoutOf(source, options)) {
  for (const Source& part : source.Parts()) {
    File& file = files_.emplace_back(File{part, part.begin(), SyntaxOf(part)});
    if (file.syntax == Syntax::kCsv) file.csv = CsvTable::At(file.source, file.begin);
  }
}

absl::Status RecordList::Scan(EventTaker& taker) {
  PartCounter counter(taker);
  Pairing pairing(finder_);
  for (const File& file : files_) {
    counter.BeginPart();
    const absl::Status status = ReadObjects(file.source, file.syntax, options_, counter, [&](Data& data) {
      counter.NoteRecord();
      const absl::Status scanned = ScanObject(file.source, data, pairing, taker);
      if (!scanned.ok() || !lacks_times_ || counter.parts() == 1) return scanned;
      return file.source.ErrorAt(data[0].offset, "the events of several logs can be ordered only if each has a time");
    });
    if (!status.ok()) return status;
  }
  for (const Role role : {Role::kKey, Role::kOutcome, Role::kSuccess}) {
    if (options_.map.Has(role) && !roles_.contains(role))
      taker.Ignore("role " + Quoted(Name(role)) + " of the map, for which no record has a value");
  }
  if (finder_.layout() == Layout::kRecords) return absl::OkStatus();
  if (lacks_times_ && times_decrease_ && options_.order != EventOrder::kFile)
    return absl::InvalidArgumentError(
        "the times decrease, but some events have none; give each its time, or pass --order=file");
  // The order of one log says more than times that are equal.
  uses_order_ = lacks_times_ || options_.order == EventOrder::kFile ||
                (has_equal_times_ && !times_decrease_ && counter.parts() == 1 && options_.order != EventOrder::kTime);
  clocks_.has_starts = clocks_.has_ends = true;
  clocks_.mixes_units = clocks_.mixes_units && !uses_order_;
  return absl::OkStatus();
}

absl::Status RecordList::ScanObject(const Source& source, Data& data, Pairing& pairing, EventTaker& taker) {
  const size_t offset = data[0].offset;
  if (data[0].kind != Datum::Kind::kMap) return source.Expected(offset, "a record, an object {...}");
  const auto [fields, calls, returns, call] = pairing.Add(data);
  if (!calls && !returns) return taker.Ignore("object that is no operation"), absl::OkStatus();
  clocks_.Add(fields, options_.map);
  for (const Field& field : fields.all) {
    if (field.is_mapped && (*fields.data)[field.value].kind != Datum::Kind::kNil) roles_.insert(field.role);
  }
  if (calls) places_.push_back({offset});
  if (calls && returns) return absl::OkStatus();
  const Field* own = fields.Find(calls ? Role::kCall : Role::kReturn);
  const Field* time =
      own != nullptr && (*fields.data)[own->value].kind != Datum::Kind::kNil ? own : fields.Find(Role::kTime);
  const std::optional<Instant> instant =
      time == nullptr ? std::nullopt : ParseInstant(TimeDatum(*fields.data, time->value));
  lacks_times_ = lacks_times_ || !instant;
  if (instant) {
    has_equal_times_ = has_equal_times_ || instant->value == last_time_;
    times_decrease_ = times_decrease_ || (last_time_ && instant->value < *last_time_);
    last_time_ = instant->value;
  }
  if (calls) return absl::OkStatus();
  if (!call) {
    return source.ErrorAt(offset,
                          "this return belongs to no open call, or to several; record the call first, and name the "
                          "field that links the two with --map pair=FIELD");
  }
  if (fields.spelled_function != call->function)
    return source.ErrorAt(
        offset,
        "this return names another function than its call; name the field that links the two with --map pair=FIELD");
  places_[call->number].return_offset = offset;
  places_[call->number].calls_before_return = static_cast<int64_t>(places_.size());
  return absl::OkStatus();
}

// Scan has checked the syntax.
const Fields& RecordList::LoadObject(size_t offset, Data& data, std::string_view function) {
  const uint32_t root = data.size();
  const File& file = *std::prev(std::ranges::upper_bound(files_, offset, {}, &File::begin));
  if (file.csv) {
    file.csv->ReadRow(&offset, data).IgnoreError();
  } else if (file.syntax == Syntax::kJson) {
    JsonScanner(file.source.text(), offset).Read(data);
  } else {
    EdnScanner(file.source.text(), offset).Read(data);
  }
  if (finder_.layout() == Layout::kPorcupine) RenamePorcupineFields(data, root);
  return finder_.Find(data, root, function);
}

void RecordList::AddHalf(const Fields& half, bool returns) {
  const Role own_time = returns ? Role::kReturn : Role::kCall, own_value = returns ? Role::kOutput : Role::kInput;
  const auto has = [&](Role role) {
    return half.Find(role) != nullptr && (*half.data)[half[role]].kind != Datum::Kind::kNil;
  };
  const auto call_lacks = [&](const Field& field) {
    return std::ranges::none_of(record_.all, [&](const Field& known) {
      return known.role == field.role && (*half.data)[known.value].kind != Datum::Kind::kNil;
    });
  };
  for (Field field : half.all) {
    // A field such as `value` holds the result in a return, even if the map calls it the input.
    if (returns && field.role == Role::kInput && field.column->documented.role == Role::kValue)
      field.role = Role::kValue;
    if (field.role == Role::kTime && !has(own_time)) field.role = own_time;
    if (field.role == Role::kValue && !has(own_value) && (!returns || half.Find(own_value) == nullptr))
      field.role = own_value;
    // The fields of the other half are placeholders, or repeat it.
    const bool is_of_return = field.role == Role::kReturn || field.role == Role::kOutput ||
                              field.role == Role::kBranch || field.role == Role::kPrevious ||
                              (field.role >= Role::kOutcome && field.role <= Role::kTimeout);
    const bool is_phase =
        field.role == Role::kPhase && returns && WordOf(half, field, options_.map) != OutcomeWord::kOther;
    const bool is_late = returns && (field.role == Role::kValue ||
                                     (field.role >= Role::kKey && field.role <= Role::kScope && call_lacks(field)));
    if ((field.role == own_time && uses_order_) || (field.role == Role::kPhase && !is_phase) ||
        (field.role == Role::kValue && !returns))
      continue;
    if (returns == is_of_return || is_phase || is_late) record_.all.push_back(field);
  }
}

const Fields& RecordList::Load(size_t record, Data& data) {
  const Place& place = places_[record];
  data.Clear();
  const Fields& first = LoadObject(place.offset, data);
  if (finder_.layout() == Layout::kRecords) return first;
  record_ = first;
  record_.all.clear();
  AddHalf(first, /*returns=*/false);
  if (place.return_offset != 0)
    AddHalf(LoadObject(place.return_offset, data, record_.spelled_function), /*returns=*/true);
  const auto add_order = [&](Role role, int64_t order) {
    record_.all.push_back({role, data.size(), &order_column_});
    data.Add(Datum::Kind::kInteger, place.offset, {}, order);
  };
  // Returns that no call separates may share a time.
  if (uses_order_) add_order(Role::kCall, 2 * static_cast<int64_t>(record));
  if (uses_order_ && place.return_offset != 0) add_order(Role::kReturn, 2 * place.calls_before_return - 1);
  return record_;
}

}  // namespace lockstep::linearizability::format
