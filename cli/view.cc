// The verb `view`: draws a trace or a scenario file as one HTML page.

#include <cstdint>
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/arguments.h"
#include "cli/group_recordings.h"
#include "cli/incident_view.h"
#include "cli/program.h"
#include "cli/recording_scenario.h"
#include "cli/scenario_replay.h"
#include "cli/time_text.h"
#include "cli/verbs.h"
#include "sim/incident/finder.h"
#include "sim/incident/incident.h"
#include "sim/incident/story.h"
#include "sim/incident/window.h"
#include "sim/recording/play_record.h"
#include "sim/script/script.h"
#include "traces/groups.h"
#include "traces/reader.h"
#include "traces/recording_reader.h"
#include "traces/shared_recording.h"
#include "traces/view/application_page.h"
#include "traces/view/trace_page.h"

namespace lockstep::cli {
namespace {

int FailView(const absl::Status& status) {
  std::fprintf(stderr, "view: %s\n", std::string(status.message()).c_str());
  return 2;
}

absl::Status ShowTrace(const std::string& path, uint64_t wanted_group, traces::view::TracePage& page) {
  const absl::StatusOr<uint64_t> group = traces::ChooseGroup(path, wanted_group);
  if (!group.ok()) return group.status();
  if (*group != 0) page.AddFact(absl::StrCat("group ", *group));
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  if (!reader.ok()) return reader.status();
  traces::proto::Record record;
  while (true) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) return absl::OkStatus();
    if (record.has_header()) page.AddFact(absl::StrCat("seed ", record.header().seed()));
    if (record.header().has_adapter()) page.AddFact(record.header().adapter().greeting());
    if (traces::Concerns(record, *group)) page.Take(record);
  }
}

absl::Status ShowScenario(const std::string& path, traces::view::TracePage& page) {
  const absl::StatusOr<sim::Script> script = sim::ReadScript(path);
  if (!script.ok()) return script.status();
  page.SetStory(absl::StrJoin(script->comment, "\n"));
  if (const std::string unchecked = UncheckedPart(*script); !unchecked.empty()) page.AddFact(unchecked);
  sim::PlayView view;
  view.record = [&page](const traces::proto::Record& record) { page.Take(record); };
  const absl::StatusOr<sim::PlayResult> result = sim::PlayAndRecord(*script, view);
  if (!result.ok()) return result.status();
  if (!result->status.ok()) page.AddFact(absl::StrCat("not so: ", std::string(result->status.message())));
  return absl::OkStatus();
}

absl::Status ShowRecordings(const std::vector<std::string>& paths, const std::string& at, double seconds,
                            traces::view::TracePage& page) {
  absl::StatusOr<int64_t> when = 0;
  if (at.empty()) {
    auto incident = sim::Incident::Open(paths);
    if (!incident.ok()) return incident.status();
    sim::Story story([](const sim::StoryLine&) {});
    sim::Finder finder(story);
    incident->Run(finder);
    when = finder.micros();
  } else {
    when = ParseTime(at);
    if (!when.ok()) return when.status();
  }
  auto incident = sim::Incident::Open(paths);
  if (!incident.ok()) return incident.status();
  const auto half = static_cast<int64_t>(seconds * 5e5);
  bool is_empty = true;
  sim::Window window(*when - half, *when + half, [&](const traces::proto::Record& record) {
    is_empty = false;
    page.Take(record);
  });
  if (absl::Status status = incident->Run(window).RequireSteps(); !status.ok()) return status;
  if (is_empty) {
    return absl::OutOfRangeError(absl::StrCat("nothing was recorded from ", sim::TimeText(*when - half), " to ",
                                              sim::TimeText(*when + half),
                                              " UTC; leave out --at and --seconds to see the whole recording"));
  }
  window.End();
  page.UseWallClock(*when - half);
  page.AddFact("from " + sim::TimeText(*when - half) + " UTC");
  return absl::OkStatus();
}

std::string NameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

int WritePage(const std::string& output, const std::string& html) {
  std::ofstream file(output, std::ios::binary);
  file << html;
  file.close();
  if (!file) return FailView(absl::UnavailableError(absl::StrCat(output, ": cannot be written")));
  std::printf("%s\n", output.c_str());
  return 0;
}

}  // namespace

int RunView(const Program& program, int argc, char** argv) {
  std::vector<std::string> paths;
  std::string output, at;
  double seconds = 4;
  uint64_t group = 0;
  CLI::App app(
      "Draws a run as a self-contained HTML page, with a lane for each node, messages as arrows, and client\n"
      "operations as bars. The page opens at the violation. Recordings get a timeline of leaders and outages,\n"
      "unless --at or --seconds selects one time window. Exit status: 0 the page was written; 2 error.",
      program.command + " view");
  app.add_option("file", paths, "A trace from `fuzz`, a scenario file, or the recordings of cluster members")
      ->required();
  app.add_option("--at", at, "For recordings: the midpoint of the time window (default: the first violation, or else the "
                 "longest period without a leader)");
  app.add_option("--seconds", seconds, "For recordings: the length of the time window")
      ->capture_default_str()
      ->check(CLI::Range(TimeWindow::kSecondsMin, TimeWindow::kSecondsMax).description(""));
  app.add_option("--group", group, "Of several Raft groups, the one to draw (default in a trace: that of the last step)")
      ->check(CLI::PositiveNumber);
  app.add_option("--output", output, "The output file (default: the input's name with .html)");
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  const std::string& path = paths.front();
  const bool is_recording = traces::IsRecording(path) || traces::IsSharedRecording(path);
  if (paths.size() > 1 && !is_recording) {
    return FailView(absl::InvalidArgumentError(path + " is no recording of a member: give one trace or scenario file"));
  }
  if (!is_recording && app.count("--at") + app.count("--seconds") != 0) {
    std::fprintf(stderr, "view: %s is no recording of a member, so --at and --seconds have no effect\n", path.c_str());
  }
  if (output.empty())
    output = path.substr(0, path.rfind('.') > path.rfind('/') + 1 ? path.rfind('.') : path.size()) + ".html";
  if (const std::string why = WhyNotOutput(output, paths); !why.empty())
    return FailView(absl::InvalidArgumentError(why));
  GroupRecordings recordings;
  if (is_recording || (group != 0 && IsScenarioFile(path))) {
    if (const absl::Status status = recordings.Extract(paths, group); !status.ok()) return FailView(status);
  }
  if (is_recording && at.empty() && app.count("--seconds") == 0) {
    const std::string others = paths.size() > 1 ? absl::StrCat(" and ", paths.size() - 1, " more") : "";
    const absl::StatusOr<std::string> html = ViewIncident(recordings.paths(), NameOf(path) + others);
    if (!html.ok()) return FailView(html.status());
    if (!html->empty()) return WritePage(output, *html);
  }
  if (!is_recording && !IsScenarioFile(path) && group == 0) {
    const absl::StatusOr<std::string> html = traces::view::ApplicationPage(path, NameOf(path));
    if (!html.ok()) return FailView(html.status());
    if (!html->empty()) return WritePage(output, *html);
  }
  traces::view::TracePage page;
  const absl::Status status = is_recording           ? ShowRecordings(recordings.paths(), at, seconds, page)
                              : IsScenarioFile(path) ? ShowScenario(path, page)
                                                     : ShowTrace(path, group, page);
  if (!status.ok()) return FailView(status);
  return WritePage(output, page.Finish(NameOf(path)));
}

}  // namespace lockstep::cli
