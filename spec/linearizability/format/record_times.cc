#include "spec/linearizability/format/record_times.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

// Rounds away the error of adding fractions, so that 0.1 + 0.2 equals 0.3.
long double Rounded(long double time) { return std::abs(time) < 9e9L ? std::round(time * 1e9L) / 1e9L : time; }

// Returns the field with this role, unless it is nil, empty, or the map's word for no response.
const Field* GivenTime(const Fields& fields, Role role, const FieldMap& map) {
  const Field* field = fields.Find(role);
  if (field == nullptr || Spelling((*fields.data)[field->value]).empty()) return nullptr;
  return IsWordForEnd(fields, *field) && MeansNoResponse(fields, *field, map) ? nullptr : field;
}

// Sets the times of `event`, and returns the exact one.
std::optional<long double> TakeTime(const Fields& fields, const Field& field, const FieldMap& map, const Clocks& clocks,
                                    Event* event) {
  if (!SetTime(TimeDatum(*fields.data, field.value), event)) return std::nullopt;
  if (!clocks.mixes_units || IsInfiniteTime(event->instant->value)) return event->instant->value;
  event->instant = {std::round(event->instant->value * UnitOf(fields, field, map))};
  event->time = static_cast<int64_t>(std::clamp(event->instant->value, -1.0L, 9e18L));
  event->time_has_fraction = false;
  return event->instant->value;
}

bool IsWhole(const Fields& fields, const Field& duration) {
  const Datum& datum = (*fields.data)[duration.value];
  return datum.kind == Datum::Kind::kInteger || (datum.kind == Datum::Kind::kText && IntegerIn(datum.text));
}

// Returns the duration in the unit of the record's other time.
std::optional<long double> LengthOf(const Fields& fields, const Field& duration, const Field& time,
                                    const ReadOptions& options, const Clocks& clocks) {
  const FieldMap& map = options.map;
  const Datum datum = TimeDatum(*fields.data, duration.value);
  std::optional<Instant> length = ParseInstant(datum);
  if (length && options.duration_is_rounded_down == true && IsWhole(fields, duration) && length->value >= 0)
    length->value += 0.999999L;
  if (absl::Duration text; !length && absl::ParseDuration(std::string(datum.text), &text))
    length = {static_cast<long double>(absl::ToInt64Nanoseconds(text))};
  if (!length || length->form != Instant::kNumber) return std::nullopt;
  const double unit = clocks.mixes_units ? 1 : UnitOf(fields, time, map);
  const long double scale = map.scale.value_or(UnitOf(fields, duration, map) / unit);
  return scale < 1 ? length->value / std::round(1e6L / scale) * 1e6L : length->value * scale;
}

// Shows `time`, which was computed from a duration, as the time of `event`.
void ShowTime(long double time, Event* event) {
  const long double per_unit = event->instant->form != Instant::kNumber ? 1e-3L : event->time_has_fraction ? 1e6L : 1;
  if (event->time >= 0) event->time = static_cast<int64_t>(std::clamp(time * per_unit, 0.0L, 9e18L));
}

}  // namespace

bool IsWordForEnd(const Fields& fields, const Field& field) {
  const Datum& datum = (*fields.data)[field.value];
  return (field.role == Role::kReturn || field.role == Role::kDuration) && datum.kind >= Datum::Kind::kText &&
         datum.kind < Datum::Kind::kVector && !datum.text.empty() &&
         std::ranges::none_of(datum.text, absl::ascii_isdigit);
}

bool MeansNoResponse(const Fields& fields, const Field& field, const FieldMap& map) {
  const FieldMap::Meaning* meaning = MappedOutcome(fields, field, map);
  return meaning != nullptr && meaning->name == "unknown";
}

double MappedUnit(const Column& column, const FieldMap& map) {
  for (const FieldMap::Meaning& unit : map.units) {
    if (Normalized(unit.field) == Normalized(column.path)) return NanosecondsOf(unit.text);
  }
  return 0;
}

double UnitOf(const Fields& fields, const Field& field, const FieldMap& map) {
  const Datum& datum = (*fields.data)[field.value];
  // A date, a text such as "1.5ms" and an object with seconds and nanoseconds are all read as nanoseconds.
  const bool is_number =
      datum.kind != Datum::Kind::kMap &&
      (datum.kind != Datum::Kind::kText || datum.text.find_first_not_of("0123456789.-+eE") == std::string_view::npos);
  if (!is_number) return 1;
  const double unit = MappedUnit(*field.column, map);
  return unit != 0 ? unit : field.column->unit;
}

void Clocks::Add(const Fields& fields, const FieldMap& map) {
  for (const Role role : {Role::kCall, Role::kReturn, Role::kTime}) {
    const Field* field = GivenTime(fields, role, map);
    if (field == nullptr) continue;
    (role == Role::kReturn ? has_ends : has_starts) = true;
    const double own = UnitOf(fields, *field, map);
    if (unit == 0) unit = own;
    mixes_units = mixes_units || (own != 0 && own != unit);
  }
}

bool IsInfiniteTime(long double time) {
  return time >= INT64_MAX / 2 || time == INT32_MAX || time == UINT32_MAX || time == (int64_t{1} << 53) - 1;
}

absl::Status ParseRecordTimes(const Source& source, const Fields& fields, const ReadOptions& options,
                              const Clocks& clocks, IntervalRecord* record) {
  const FieldMap& map = options.map;
  const Data& data = *fields.data;
  const Field *start = GivenTime(fields, Role::kCall, map), *end = GivenTime(fields, Role::kReturn, map);
  const Field* duration = clocks.has_starts && clocks.has_ends ? nullptr : GivenTime(fields, Role::kDuration, map);
  const bool counts_back = start == nullptr && duration != nullptr;
  const Field* first = counts_back ? end : start;
  const std::optional<long double> begin =
      first == nullptr ? std::nullopt : TakeTime(fields, *first, map, clocks, &record->invocation);
  if (!begin) {
    return source.Expected(data[first == nullptr ? 0 : first->value].offset,
                           "when the operation began, as a number or an ISO 8601 time");
  }
  record->begin = record->end = *begin;
  std::optional<long double> last = TakeTime(fields, end == nullptr ? *first : *end, map, clocks, &record->completion);
  if (!last)
    return source.Expected(data[end->value].offset, "when the operation ended, as a number or an ISO 8601 time");
  if (duration != nullptr) {
    const std::optional<long double> length = LengthOf(fields, *duration, *first, options, clocks);
    record->has_whole_duration = IsWhole(fields, *duration);
    if (!length)
      return source.Expected(data[duration->value].offset, "a duration: a number, or a text such as \"1.5ms\"");
    if (*length < 0 && counts_back) return source.ErrorAt(data[duration->value].offset, "this duration is negative");
    record->begin = record->end = Rounded(counts_back ? *begin - *length : *begin);
    last = *length < 0 ? std::nullopt : std::optional(Rounded(counts_back ? *begin : *begin + *length));
    if (last) ShowTime(counts_back ? record->begin : *last, counts_back ? &record->invocation : &record->completion);
  }
  // Programs write an end time of 0 or -1 for an operation that never returned.
  if ((end == nullptr && duration == nullptr) || !last || (*last < record->begin && *last <= 0)) {
    record->completion.type = Event::Type::kInfo;
    TakeTime(fields, *first, map, clocks, &record->completion);
    return absl::OkStatus();
  }
  if (*last < record->begin) return source.ErrorAt(data[end->value].offset, "this operation ends before it begins");
  record->end = *last;
  if (IsInfiniteTime(*last)) TakeTime(fields, *first, map, clocks, &record->completion);
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
