#include "sim/incident/coverage.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/timing/recorded_notes.h"
#include "sim/incident/story.h"

namespace lockstep::sim {

void Coverage::Take(const Happened& happened) {
  const RecordedEvent& event = happened.moment;
  const NodeId id = happened.state.id;
  if (id == kNoNode || event.time_micros == 0 || event.kind == RecordedEventKind::kLost) return;
  const bool resumes = event.kind == RecordedEventKind::kResume;
  View& view = views_.try_emplace(id, event.time_micros, event.time_micros, resumes).first->second;
  if (resumes) gap_micros_ += event.time_micros - view.last_micros;
  view.last_micros = event.time_micros;
  const bool begins = resumes || event.kind == RecordedEventKind::kStart;
  if (begins && event.minor_version < runtime::kRecordingMinorVersion) outdated_.insert(id);
  if (begins || happened.next == nullptr || happened.next->kind == RecordedEventKind::kEnd) {
    for (const NodeId member : happened.state.configuration().Members()) members_.insert(member);
  }
}

std::string Coverage::Text(const MemberNames& names, int64_t unit_micros) const {
  std::string text;
  if (!outdated_.empty()) {
    absl::StrAppend(&text, " Releases before 0.5.0 recorded no refused requests, warnings or errors, so those of ",
                    names.OfAll({outdated_.begin(), outdated_.end()}), " are unknown.");
  }
  std::vector<NodeId> unrecorded;
  std::ranges::copy_if(members_, std::back_inserter(unrecorded), [this](NodeId id) { return !views_.contains(id); });
  if (!unrecorded.empty()) {
    absl::StrAppend(&text, " There is no recording of ", names.OfAll(unrecorded),
                    ", whose requests, warnings and errors are unknown.");
  }
  int64_t first_micros = INT64_MAX;
  for (const auto& [id, view] : views_) first_micros = std::min(first_micros, view.first_micros);
  for (const auto& [id, view] : views_) {
    if (!view.begins_running || view.first_micros - first_micros <= unit_micros) continue;
    absl::StrAppend(&text, " The recording of ", names.Of(id), " begins only at ", TimeOfDayText(view.first_micros),
                    ".");
  }
  if (gap_micros_ > 0) {
    absl::StrAppend(&text, " What happened during ", DurationText(gap_micros_),
                    " of gaps in the recordings is not counted.");
  }
  return text;
}

}  // namespace lockstep::sim
