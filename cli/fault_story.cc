#include "cli/fault_story.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "traces/application.h"

namespace lockstep::cli {
namespace {

constexpr size_t kStoryEventsMax = 200'000;
constexpr size_t kStoryReach = 2000;  // A neighbour is at most this many events away.
constexpr size_t kEventsBefore = 2;
constexpr size_t kEventsAfter = 4;

}  // namespace

void FaultStory::Take(const traces::proto::Record& record) {
  using traces::proto::Activity;
  if (!traces::ConcernsApplication(record)) return;
  has_healed_ = has_healed_ || record.has_healed();
  // What follows the healing mostly repeats itself.
  if (events_.size() == kStoryEventsMax) has_healed_ ? events_.pop_back() : events_.pop_front();
  const Activity& activity = record.activity();
  events_.push_back(
      {.line = narrator_.Line(record),
       .lane = activity.lane(),
       .shape = activity.text(),
       .victim = record.fault().node().number(),
       .is_fault = !record.has_activity() || activity.kind() == Activity::KIND_FAULT,
       .is_open_call = activity.kind() == Activity::KIND_CALL && activity.phase() == traces::proto::PHASE_BEGIN});
  if (activity.server() != 0) lanes_[activity.server()].insert(activity.lane());
  std::erase_if(events_.back().shape, absl::ascii_isdigit);
}

void FaultStory::MarkNeighbours(size_t at, int step, size_t count, std::vector<bool>& marks) const {
  std::map<std::string, std::set<std::string>> shapes;
  for (size_t distance = 0; distance < kStoryReach && at < events_.size(); ++distance, at += step) {
    const Event& event = events_[at];
    if (event.is_fault || event.is_open_call) continue;
    if (auto& seen = shapes[event.lane]; seen.size() < count && seen.insert(event.shape).second) marks[at] = true;
  }
}

std::vector<std::string> FaultStory::Tell(size_t lines_max) const {
  std::vector<bool> marks(events_.size());
  MarkNeighbours(events_.size() - 1, -1, kEventsAfter, marks);
  for (size_t at = events_.size(); at-- > 0;) {
    if (!events_[at].is_fault) continue;
    if (std::cmp_greater_equal(std::ranges::count(marks, true), lines_max)) break;
    marks[at] = true;
    MarkNeighbours(at, -1, kEventsBefore, marks);
    MarkNeighbours(at, 1, kEventsAfter, marks);
  }
  std::vector<std::string> lines;
  size_t left_out = 0, faults = 0;
  for (size_t at = 0; at < events_.size(); ++at) {
    if (!marks[at]) {
      left_out += events_[at].is_open_call ? 0 : 1;
      faults += events_[at].is_fault ? 1 : 0;
      continue;
    }
    if (left_out != 0) lines.push_back(absl::StrCat("    ... ", left_out, " more", faults != 0 ? ", with faults" : ""));
    left_out = faults = 0;
    const auto victims = lanes_.find(events_[at].victim);
    lines.push_back(events_[at].line +
                    (victims == lanes_.end() ? "" : " at " + absl::StrJoin(victims->second, " or ")));
  }
  return lines;
}

}  // namespace lockstep::cli
