#include "runtime/recording/log_notes.h"

#include <algorithm>
#include <functional>
#include <ranges>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

std::string KindOf(const LogNote& note) {
  constexpr size_t kKindBytes = 48;
  return note.message | std::views::filter([](char c) { return !absl::ascii_isdigit(c); }) |
         std::views::take(kKindBytes) | std::ranges::to<std::string>();
}

}  // namespace

LogNote Postponed(LogNote note, int64_t seconds) {
  constexpr std::string_view kBefore = "logged: ", kAfter = "s earlier";
  const size_t end = note.details.find(kAfter);
  if (int64_t stated = 0; note.details.starts_with(kBefore) && end != std::string::npos &&
                          absl::SimpleAtoi(note.details.substr(kBefore.size(), end - kBefore.size()), &stated)) {
    note.details.replace(kBefore.size(), end - kBefore.size(), std::to_string(stated + seconds));
  } else {
    note.details = absl::StrCat(std::string(kBefore), seconds, std::string(kAfter), note.details.empty() ? "" : "; ",
                                note.details);
  }
  return note;
}

void LogNotes::Add(Line line) {
  // Lines are held for several periods only while the recording is suspended.
  constexpr size_t kHeldMax = 2 * kKindsMax * kNotesPerKind;
  if (line.logged_micros >= period_end_micros_ && left_out_ == 0) {
    counts_.clear();
    period_end_micros_ = line.logged_micros + kPeriodMicros;
  }
  const std::string kind = KindOf(line.note);
  const bool has_room = held_.size() < kHeldMax && (counts_.size() < kKindsMax || counts_.contains(kind));
  const bool is_flood = std::ranges::fold_left(counts_ | std::views::values, size_t{0}, std::plus()) >= kFloodLines;
  if (has_room && (counts_[kind]++ < kNotesPerKind || !is_flood)) return held_.push_back(std::move(line));
  ++left_out_;
}

std::vector<LogNotes::Line> LogNotes::Take(int64_t now_micros) {
  for (Line& line : held_) {
    const int64_t seconds = (now_micros - line.logged_micros) / 1'000'000;
    if (seconds != 0) line.note = Postponed(std::move(line.note), seconds);
  }
  if (left_out_ > 0 && now_micros >= period_end_micros_)
    held_.push_back({.note = LogNote::ForLeftOut(std::exchange(left_out_, 0)), .logged_micros = now_micros});
  return std::exchange(held_, {});
}

}  // namespace lockstep::runtime
