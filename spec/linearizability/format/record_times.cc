// These parts of RecordParser find when an operation began and ended.

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/record_parser.h"

namespace lockstep::linearizability::format {
namespace {

// Rounds away the error of adding fractions, so that 0.1 + 0.2 equals 0.3.
long double Rounded(long double time) { return std::abs(time) < 9e9L ? std::round(time * 1e9L) / 1e9L : time; }

}  // namespace

bool IsInfiniteTime(long double time) {
  return time >= INT64_MAX / 2 || time == INT32_MAX || time == UINT32_MAX || time == (int64_t{1} << 53) - 1;
}

absl::Status RecordParser::ParseTimes(IntervalRecord* record) {
  Event& completion = record->completion;
  record->has_end = end_ != kAbsent;
  if (begin_ == kAbsent || !SetTime(TimeDatum(data_, begin_), &record->invocation)) {
    return source_.Expected(data_[begin_ == kAbsent ? 0 : begin_].offset,
                            "when the operation began, as a number or an ISO 8601 time");
  }
  SetTime(TimeDatum(data_, begin_), &completion);
  record->begin = record->end = completion.instant->value;
  if (end_ == kAbsent && !IsNull(duration_)) {
    if (absl::Status status = ParseDuration(record); !status.ok()) return status;
  }
  if (context_.scale) record->begin = record->end = Rounded(record->begin);
  std::optional<Instant> end = IsNull(end_) ? std::nullopt : ParseInstant(TimeDatum(data_, end_));
  if (!IsNull(end_) && !end)
    return source_.Expected(data_[end_].offset, "when the operation ended, as a number or an ISO 8601 time");
  if (context_.scale && record->duration && record->duration->duration >= 0) {
    const long double duration = record->duration->duration, scale = *context_.scale;
    const long double length = scale < 1 ? duration / std::round(1e6L / scale) * 1e6L : duration * scale;
    end = Instant{counts_back_ ? record->begin : Rounded(record->begin + length)};
    if (counts_back_) record->begin = Rounded(record->begin - length);
  }
  // Programs write an end time of 0 or -1 for an operation that never returned.
  if (!end || (end->value < record->begin && end->value <= 0)) {
    completion.type = Event::Type::kInfo;
    has_ended_ = false;
    if (IsSet(output_)) Report("output of an operation that has no end time");
    return absl::OkStatus();
  }
  if (end->value < record->begin) return source_.ErrorAt(data_[end_].offset, "this operation ends before it begins");
  record->end = end->value;
  if (IsInfiniteTime(record->end)) return absl::OkStatus();
  if (end_ != kAbsent) {
    SetTime(TimeDatum(data_, end_), &completion);
  } else if (completion.time >= 0) {
    const long double per_unit = completion.instant->form != Instant::kNumber ? 1e-3L
                                 : completion.time_has_fraction               ? 1e6L
                                                                              : 1;
    if (counts_back_) record->invocation.time = static_cast<int64_t>(std::clamp(record->begin * per_unit, 0.0L, 9e18L));
    completion.time = static_cast<int64_t>(std::min(record->end * per_unit, 9e18L));
  }
  return absl::OkStatus();
}

absl::Status RecordParser::ParseDuration(IntervalRecord* record) const {
  const bool is_date = record->invocation.instant->form != Instant::kNumber;
  const auto unit = [&](uint32_t time) { return IsObject(time) ? 1 : UnitInName(NameOf(time)); };
  Durations::Sample sample{counts_back_ ? -record->begin : record->begin, 0, is_date ? 1 : unit(begin_),
                           unit(duration_), is_date};
  absl::Duration text;
  if (const std::optional<Instant> number = ParseInstant(TimeDatum(data_, duration_));
      number && number->form == Instant::kNumber) {
    sample.duration = number->value;
  } else if (absl::ParseDuration(std::string(data_[duration_].text), &text)) {
    sample.duration = static_cast<long double>(absl::ToInt64Nanoseconds(text));
    sample.duration_unit = 1;
  } else if (context_.scale) {
    return source_.Expected(data_[duration_].offset, "a duration: a number, or a text such as \"1.5ms\"");
  }
  record->duration = sample;
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
