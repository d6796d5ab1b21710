#include "cli/recording_scenario.h"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/cpus.h"
#include "sim/incident/incident.h"
#include "sim/incident/schedule.h"
#include "sim/incident/story.h"
#include "sim/script/script.h"

namespace lockstep::cli {
namespace {

constexpr std::chrono::seconds kShrinkTimeout(20);
constexpr size_t kStoryLinesMax = 40;

// WindowCollector collects two things for a time window: the human-readable timeline, and the events from which
// the scenario file is generated.
class WindowCollector final : public sim::IncidentObserver {
 public:
  WindowCollector(const sim::Incident& incident, int64_t micros, int64_t length_micros)
      : schedules(incident, micros, length_micros),
        story_([this, from = micros - length_micros / 2, until = micros + length_micros / 2](const auto& line) {
          if (line.time_micros >= from && line.time_micros <= until) lines.push_back(line);
        }) {}

  void OnBegin(const std::shared_ptr<const sim::Background>& background) override { story_.OnBegin(background); }
  void OnEnd() override { story_.OnEnd(); }
  void OnMoment(const sim::Happened& happened) override {
    story_.OnMoment(happened);
    schedules.OnMoment(happened);
  }
  void OnDifference(size_t member, const sim::Difference& difference) override {
    story_.OnDifference(member, difference);
    schedules.OnDifference(member, difference);
  }
  void OnFinding(const sim::Finding& finding) override {
    story_.OnFinding(finding);
    schedules.OnFinding(finding);
  }
  std::vector<sim::StoryLine> lines;
  sim::Schedules schedules;

 private:
  sim::Story story_;
};

std::vector<std::string> CommentOf(const sim::Schedules::Written& written, size_t members,
                                   const std::vector<sim::StoryLine>& lines, const sim::MemberNames& names) {
  const sim::Schedule& schedule = written.schedule;
  std::vector<std::string> comment = {absl::StrCat(
      "What ", members, members == 1 ? " member" : " members", " recorded from ", sim::TimeText(schedule.from_micros()),
      " UTC on, for ", sim::DurationText(schedule.until_micros() - schedule.from_micros()), ".")};
  comment.push_back(written.purpose);
  comment.emplace_back();
  size_t shown = 0;
  for (const sim::StoryLine& line : lines) {
    if (line.time_micros < schedule.from_micros() || line.time_micros > schedule.until_micros()) continue;
    if (++shown > kStoryLinesMax) continue;
    comment.push_back(
        absl::StrCat(sim::TimeText(line.time_micros).substr(11), "  ", names.Of(line.member), " ", line.words));
  }
  if (shown > kStoryLinesMax) comment.push_back(absl::StrCat("and ", shown - kStoryLinesMax, " more lines"));
  return comment;
}

}  // namespace

absl::StatusOr<std::string> WriteScenario(const std::vector<std::string>& paths, int64_t micros, double seconds,
                                          const std::string& file) {
  auto incident = sim::Incident::Open(paths);
  if (!incident.ok()) return incident.status();
  WindowCollector collector(*incident, micros, static_cast<int64_t>(seconds * 1e6));
  incident->Run(collector);
  sim::ShrinkOptions options;
  options.jobs = CpusAllowed();
  options.deadline = std::chrono::steady_clock::now() + kShrinkTimeout;
  auto written = collector.schedules.Write(options);
  if (!written.ok()) return written.status();
  sim::Script& script = written->script;
  std::vector<std::string> comment =
      CommentOf(*written, paths.size(), collector.lines, incident->background().survey.names);
  script.comment.insert(script.comment.begin(), comment.begin(), comment.end());
  std::ofstream out(file);
  out << sim::ToString(script);
  out.close();
  if (!out) return absl::UnavailableError(absl::StrCat(file, ": cannot be written"));
  return written->purpose;
}

}  // namespace lockstep::cli
