// The verb `view`: draws a trace or a scenario file as one HTML page.

#include <cmath>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cli/arguments.h"
#include "cli/group_recordings.h"
#include "cli/program.h"
#include "cli/recording_tools.h"
#include "cli/scenario_replay.h"
#include "cli/verbs.h"
#include "extras/adapters/repeatable.h"
#include "sim/recording/play_record.h"
#include "sim/script/script.h"
#include "sim/script/setup.h"
#include "traces/groups.h"
#include "traces/reader.h"
#include "traces/recording_reader.h"
#include "traces/shared_recording.h"
#include "traces/view/application_page.h"
#include "traces/view/story.h"
#include "traces/view/trace_page.h"

namespace lockstep::cli {
namespace {

int FailView(const absl::Status& status) {
  std::fprintf(stderr, "view: %s\n", std::string(status.message()).c_str());
  return 2;
}

// Returns the group that the trace's violation names, or 0.
uint64_t GroupOfViolation(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  std::set<uint64_t> groups;
  for (traces::proto::Record record; reader.ok() && reader->Next(&record).value_or(false);) {
    if (record.has_step()) groups.insert(record.group());
    const uint64_t named = traces::view::NumberAfter(record.end().violation().evidence(), "group ").value_or(0);
    if (named != 0 && groups.contains(named)) return named;
  }
  return 0;  // ShowTrace reports a trace that cannot be read.
}

// Reads the file of --story, whose lines are "SECONDS SENTENCE".
absl::StatusOr<std::vector<traces::view::Sentence>> ReadStory(const std::string& path) {
  constexpr size_t kFileBytesMax = 64 << 10;
  constexpr double kStorySecondsMax = 1e9;
  std::string text(kFileBytesMax + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  text.resize(file.read(text.data(), std::ssize(text)).gcount());
  if (text.empty() || text.size() > kFileBytesMax)
    return absl::InvalidArgumentError(path + ": expected a readable file of 1 to 65,536 bytes for --story");
  std::vector<traces::view::Sentence> sentences;
  for (const absl::string_view line : absl::StrSplit(absl::StripSuffix(text, "\n"), '\n')) {
    const std::pair<absl::string_view, std::string> parts = absl::StrSplit(line, absl::MaxSplits(' ', 1));
    double seconds = 0;
    if (!absl::SimpleAtod(parts.first, &seconds) || !(seconds >= 0 && seconds < kStorySecondsMax) ||
        parts.second.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ":", sentences.size() + 1, ": expected a time in seconds, a space and a sentence"));
    }
    sentences.push_back({.micros = std::llround(seconds * 1e6), .text = parts.second});
  }
  return sentences;
}

absl::Status ShowTrace(const std::string& path, uint64_t wanted_group, traces::view::TracePage& page) {
  const absl::StatusOr<uint64_t> group =
      traces::ChooseGroup(path, wanted_group != 0 ? wanted_group : GroupOfViolation(path));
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
    if (sim::adapter::IsMarkedNotRepeatable(record.end().violation().evidence())) page.AddFact("not repeatable");
    if (traces::Concerns(record, *group)) page.Take(record);
  }
}

absl::Status ShowScenario(const std::string& path, traces::view::TracePage& page) {
  const absl::StatusOr<sim::Script> script = sim::ReadScript(path);
  if (!script.ok()) return script.status();
  page.SetStory(absl::StrJoin(script->comment, "\n"));
  if (const absl::StatusOr<sim::Setup> setup = sim::SetupOf(*script); setup.ok()) page.NameKeys(setup->keys);
  if (const std::string unchecked = UncheckedPart(*script); !unchecked.empty()) page.AddFact(unchecked);
  sim::PlayView view;
  traces::proto::Record end;
  view.record = [&](const traces::proto::Record& record) {
    record.has_end() ? end.CopyFrom(record) : page.Take(record);
  };
  const absl::StatusOr<sim::PlayResult> result = sim::PlayAndRecord(*script, view);
  if (!result.ok()) return result.status();
  if (!result->status.ok() && !end.end().has_violation()) {
    traces::proto::Violation& violation = *end.mutable_end()->mutable_violation();
    violation.set_property(traces::view::kUnexpected);
    violation.set_evidence(std::string(result->status.message()));
  } else if (!result->status.ok()) {
    page.AddFact(absl::StrCat("not so: ", std::string(result->status.message())));
  }
  page.Take(end);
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
  std::string output, at, story;
  double seconds = 4;
  uint64_t group = 0;
  CLI::App app(
      "Draws a run as a self-contained HTML page, with a lane for each node, messages as arrows, and client\n"
      "operations as bars. A failure begins with its story. Recordings get a timeline of leaders and outages,\n"
      "unless --at or --seconds selects one time window. Exit status: 0 the page was written; 2 error.",
      program.command + " view");
  app.add_option("file", paths, "A trace from `fuzz`, a scenario file, or the recordings of cluster members")
      ->required();
  app.add_option("--at", at, "For recordings: the midpoint of the time window (default: the first violation, or else the "
                 "longest period without a leader)");
  app.add_option("--seconds", seconds, "For recordings: the length of the time window")
      ->capture_default_str()
      ->check(CLI::Range(TimeWindow::kSecondsMin, TimeWindow::kSecondsMax).description(""));
  app.add_option("--group", group,
                 "Of several Raft groups, the one to draw (default in a trace: that of the violation)")
      ->check(CLI::PositiveNumber);
  app.add_option("--story", story,
                 "For a failure of a simulated program: a file of lines `SECONDS SENTENCE`, to be told instead of the "
                 "page's own story");
  app.add_option("--output", output, "The output file (default: the input's name with .html)");
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  const std::string& path = paths.front();
  const bool is_recording = traces::IsRecording(path) || traces::IsSharedRecording(path);
  if (is_recording && program.recordings == nullptr) return FailView(RecordingsUnsupported(path));
  if (paths.size() > 1 && !is_recording) {
    return FailView(absl::InvalidArgumentError(path + " is no recording of a member: give one trace or scenario file"));
  }
  if (!is_recording && app.count("--at") + app.count("--seconds") != 0) {
    std::fprintf(stderr, "view: %s is no recording of a member, so --at and --seconds have no effect\n", path.c_str());
  }
  if (output.empty())
    output = path.substr(0, path.rfind('.') > path.rfind('/') + 1 ? path.rfind('.') : path.size()) + ".html";
  if (const std::string why = WhyNotOutput(output, story.empty() ? paths : std::vector{path, story}); !why.empty())
    return FailView(absl::InvalidArgumentError(why));
  absl::StatusOr<std::vector<traces::view::Sentence>> sentences = std::vector<traces::view::Sentence>();
  if (!story.empty()) sentences = ReadStory(story);
  if (!sentences.ok()) return FailView(sentences.status());
  if (!is_recording && !IsScenarioFile(path) && group == 0) {
    const absl::StatusOr<std::string> html = traces::view::ApplicationPage(path, NameOf(path), *sentences);
    if (!html.ok()) return FailView(html.status());
    if (!html->empty()) return WritePage(output, *html);
  }
  if (!story.empty()) std::fprintf(stderr, "view: this is no page of a simulated program, so --story has no effect\n");
  GroupRecordings recordings;
  if (is_recording || (group != 0 && IsScenarioFile(path))) {
    if (const absl::Status status = recordings.Extract(paths, group); !status.ok()) return FailView(status);
  }
  if (is_recording && at.empty() && app.count("--seconds") == 0) {
    const std::string others = paths.size() > 1 ? absl::StrCat(" and ", paths.size() - 1, " more") : "";
    const absl::StatusOr<std::string> html =
        program.recordings->view_incident(recordings.paths(), NameOf(path) + others);
    if (!html.ok()) return FailView(html.status());
    if (!html->empty()) return WritePage(output, *html);
  }
  traces::view::TracePage page;
  const absl::Status status = is_recording ? program.recordings->show_window(recordings.paths(), at, seconds, page)
                              : IsScenarioFile(path) ? ShowScenario(path, page)
                                                     : ShowTrace(path, group, page);
  if (!status.ok()) return FailView(status);
  return WritePage(output, page.Finish(NameOf(path)));
}

}  // namespace lockstep::cli
