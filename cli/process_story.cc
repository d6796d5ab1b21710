#include "cli/process_story.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"

namespace lockstep::cli {

void ProcessStory::Take(const traces::proto::Record& record) {
  constexpr std::array<size_t, kKinds> kKept = {12, 3, 8, 8, 5};
  if (record.has_header() || record.has_choices() || record.has_end()) return;
  Kind kind = record.has_operation() ? kCall : kStep;
  if (record.has_log()) kind = record.log().node().number() != 0 ? kServerLog : kOtherLog;
  if (record.has_fault() || record.has_healed()) kind = kFault;
  if (record.has_fault() && record.fault().phase() != traces::proto::PHASE_END) ++faults_[record.fault().name()];
  Event event{++records_, narrator_.Line(record), ""};
  std::deque<Event>& events = last_[kind];
  if (kind != kStep && kind != kCall) {
    event.shape = event.line;
    std::erase_if(event.shape, [](char c) { return !absl::ascii_isalpha(c); });
    std::erase_if(events, [&event](const Event& older) { return older.shape == event.shape; });
  }
  events.push_back(std::move(event));
  if (events.size() > kKept[kind]) events.pop_front();
}

std::vector<std::string> ProcessStory::Tell() const {
  std::map<uint64_t, std::string> ordered;
  for (const std::deque<Event>& events : last_) {
    for (const Event& event : events) ordered[event.number] = event.line;
  }
  std::vector<std::string> lines = {
      "Faults: " + (faults_.empty() ? "none" : absl::StrJoin(faults_, ", ", absl::PairFormatter(" x")))};
  for (auto& [number, line] : ordered) lines.push_back(std::move(line));
  return lines;
}

}  // namespace lockstep::cli
