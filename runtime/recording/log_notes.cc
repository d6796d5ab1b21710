#include "runtime/recording/log_notes.h"

#include <algorithm>
#include <functional>
#include <ranges>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

std::string KindOf(const LogNote& note) {
  constexpr size_t kKindBytes = 48;
  return note.message | std::views::filter([](char c) { return !absl::ascii_isdigit(c); }) |
         std::views::take(kKindBytes) | std::ranges::to<std::string>();
}

}  // namespace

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
    if (seconds == 0) continue;
    std::string& details = line.note.details;
    details = absl::StrCat("logged: ", seconds, "s earlier", details.empty() ? "" : "; ", details);
  }
  if (left_out_ > 0 && now_micros >= period_end_micros_)
    held_.push_back({.note = LogNote::ForLeftOut(std::exchange(left_out_, 0)), .logged_micros = now_micros});
  return std::exchange(held_, {});
}

}  // namespace lockstep::runtime
