#include "cli/failure.h"

#include <deque>
#include <filesystem>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/campaign/report.h"
#include "cli/fault_story.h"
#include "cli/process_story.h"
#include "cli/stacks/stacks.h"
#include "extras/adapters/repeatable.h"
#include "sim/choices.h"
#include "sim/recording/record.h"
#include "traces/application.h"
#include "traces/text.h"

namespace lockstep::cli {
namespace {

// The lines of the last happenings before the end.
class LastLines {
 public:
  // A run of an adapter may go on after its violation, whose time is `micros`.
  explicit LastLines(int64_t micros) : micros_(micros) {}

  void Take(const traces::proto::Record& record) {
    constexpr size_t kLinesMax = 25;
    if (record.has_header()) is_application_ = traces::IsOfApplication(record.header());
    if (record.has_header()) has_adapter_ = record.header().has_adapter();
    if (is_application_) return story_.Take(record);
    if (record.has_header() || record.has_choices() || record.has_end()) return;
    if (has_adapter_ && traces::TimeMicros(record) > micros_) return;
    lines_.push_back(narrator_.Line(record));
    if (lines_.size() > kLinesMax) lines_.pop_front();
  }
  std::vector<std::string> lines() const {
    constexpr size_t kStoryLines = 50;
    return is_application_ ? story_.Tell(kStoryLines) : std::vector(lines_.begin(), lines_.end());
  }

 private:
  const int64_t micros_;
  bool has_adapter_ = false;
  bool is_application_ = false;
  traces::Narrator narrator_;
  FaultStory story_;
  std::deque<std::string> lines_;
};

std::string SizeOf(const std::string& path) {
  std::error_code error;
  const std::uintmax_t bytes = std::filesystem::file_size(path, error);
  return error ? error.message() : WithThousands((bytes + 999) / 1000) + " kB";
}

}  // namespace

std::string TracePath(const std::string& folder, uint64_t seed) {
  return (std::filesystem::path(folder) / absl::StrCat("seed-", seed, ".trace")).lexically_normal();
}

RecordedFailure RecordTrace(const sim::CampaignFailure& failure, const std::string& folder, const Program& program) {
  const std::string path = TracePath(folder, failure.seed);
  LastLines last(failure.result.violation->time_micros);
  ProcessStory story;
  const sim::StackInfo& stack = sim::InfoOf(failure.scenario);
  const bool has_story = stack.has_processes && !stack.runs_users_program;
  const absl::StatusOr<sim::RunResult> run =
      sim::RecordRun(failure.scenario, sim::Choices::Seeded(failure.seed), program.recorder, path,
                     [&](const traces::proto::Record& record) { has_story ? story.Take(record) : last.Take(record); });
  RecordedFailure recorded{.seed = failure.seed, .violation = *failure.result.violation,
                           .last_lines = has_story ? story.Tell() : last.lines()};
  if (run.ok()) {
    recorded.trace = path;
    // An adapter's run may be marked only now.
    const bool is_marked = run->violation.has_value() && sim::adapter::IsMarkedNotRepeatable(run->violation->evidence);
    if (is_marked) recorded.violation = *run->violation;
    recorded.is_repeatable = run->digest == failure.result.digest && !is_marked;
  } else {
    recorded.trace_error = std::string(run.status().message());
  }
  return recorded;
}

std::string DescribeFailure(const RecordedFailure& failure, const std::string& command, const Palette& palette,
                            const std::string& options) {
  std::string report = FailureReport(failure.seed, failure.violation, failure.last_lines, palette);
  if (failure.trace.empty()) return absl::StrCat(report, "\nNo trace: ", failure.trace_error, "\n");
  const bool is_kept = sim::adapter::IsMarkedNotRepeatable(failure.violation.evidence);
  if (is_kept) {
    absl::StrAppend(&report, "\n", palette.yellow, "Not repeatable", palette.reset,
                    ": the trace holds the very run that failed. `replay` and `view` show it, but `shrink` cannot\n"
                    "reduce it, and the same seed may give another run.\n");
  } else if (!failure.is_repeatable) {
    absl::StrAppend(
        &report, "\n", palette.red, "The run was not the same when run again to record it", palette.reset,
        ": it depends on something else than its\nchoices, such as a static variable or a real clock. "
        "The trace is of the second run.\n");
  }
  return absl::StrCat(report, "\nTrace:  ", failure.trace, " (", SizeOf(failure.trace), ")\nReplay: ", command,
                      " replay ", ShellWord(failure.trace), is_kept ? "" : options, "\n");
}

std::string RecordFailure(const sim::CampaignFailure& failure, const std::string& folder, const Program& program,
                          const Palette& palette) {
  return DescribeFailure(RecordTrace(failure, folder, program), program.command, palette);
}

}  // namespace lockstep::cli
