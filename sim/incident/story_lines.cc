#include "sim/incident/story_lines.h"

#include "absl/strings/str_cat.h"
#include "sim/incident/story.h"
#include "sim/incident/trouble.h"

namespace lockstep::sim {

void StoryLines::Add(StoryLine line) {
  if (series_.empty()) return emit_(line);
  held_.emplace_back(std::move(line));
}

void StoryLines::AddPause(NodeId member, int64_t from_micros, int64_t micros, int64_t unit_micros) {
  if (IsShortPause(micros, unit_micros)) {
    Pauses& pauses = series_.try_emplace(member, Pauses{runtime::Episode(from_micros)}).first->second;
    pauses.period.Add(from_micros, from_micros + micros);
    pauses.lines.push_back(held_.size());
  }
  Add({from_micros, member, "paused", "is paused: it does not run for " + DurationText(micros)});
}

void StoryLines::Prolong(NodeId member, int64_t until_micros) {
  if (const auto pauses = series_.find(member); pauses != series_.end())
    pauses->second.period.Add(until_micros, until_micros);
}

void StoryLines::Advance(int64_t now_micros, int64_t unit_micros) {
  constexpr size_t kHeldMax = 100'000;
  std::erase_if(series_, [&](const auto& entry) {
    const auto& [period, lines] = entry.second;
    if (!period.IsOverAt(now_micros, unit_micros) && held_.size() < kHeldMax) return false;
    if (lines.size() < kThrottlingPausesMin) return true;
    for (const size_t line : lines) held_[line].reset();
    held_[lines.front()] = {period.from_micros, entry.first, "throttled",
                            absl::StrCat("is throttled for ", DurationText(period.micros()), ": it pauses at least ",
                                         lines.size(), " times, for up to ", DurationText(period.worst_micros))};
    return true;
  });
  if (!series_.empty()) return;
  for (const std::optional<StoryLine>& line : std::exchange(held_, {})) {
    if (line.has_value()) emit_(*line);
  }
}

}  // namespace lockstep::sim
