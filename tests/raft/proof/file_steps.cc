// Replays traces, scenario files and recordings, and prints each step of the Raft core for the trace checker that is
// extracted from the Coq proof. tools/prove.sh calls this program.
//
//     file_steps FILE...
//
// The checker treats each trace and each scenario file as a separate execution. The recordings must come from the
// members of one cluster, and together form one execution.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "server/sim/service/disk_runner.h"
#include "sim/recording/replay.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "tests/raft/proof/recording_steps.h"
#include "tests/raft/proof/step_writer.h"
#include "traces/recording_reader.h"

namespace lockstep::proof {
namespace {

std::string Describe(const sim::Violation& violation) {
  return absl::StrCat(violation.property, ": ", violation.evidence);
}

absl::Status WriteScenario(const std::string& path) {
  const absl::StatusOr<sim::Script> script = sim::ReadScript(path);
  if (!script.ok()) return script.status();
  StepWriter writer(stdout, path);
  const auto loss = std::find_if(script->directives.begin(), script->directives.end(),
                                 [](const sim::Directive& line) { return line.verb == sim::Verb::kLoseDisk; });
  if (loss != script->directives.end()) {
    writer.EndOutside(absl::StrCat("in line ", loss->line, " a node loses its disk and keeps its identity"));
    return absl::OkStatus();
  }
  const absl::StatusOr<sim::PlayResult> result = sim::Play(*script, &writer);
  if (!result.ok()) {
    writer.EndStopped(std::string(result.status().message()));
  } else if (result->violation.has_value()) {
    writer.EndStopped(Describe(*result->violation));
  } else if (!result->status.ok()) {
    writer.EndStopped(std::string(result->status.message()));
  } else {
    writer.End();
  }
  return absl::OkStatus();
}

absl::Status WriteTrace(const std::string& path) {
  const absl::StatusOr<sim::Replayable> trace = sim::LoadTrace(path);
  if (!trace.ok()) return trace.status();
  StepWriter writer(stdout, path);
  writer.FitTo(trace->scenario);
  const absl::StatusOr<sim::ReplayReport> report =
      sim::Replay(*trace, {.observer = &writer, .run = sim::RunWithDiskEngine});
  if (!report.ok()) {
    writer.EndStopped(std::string(report.status().message()));
  } else if (report->divergence.has_value()) {
    writer.EndStopped("this build does not reproduce the recorded run; `./run replay` shows the first difference");
  } else if (report->result.violation.has_value()) {
    writer.EndStopped(Describe(*report->result.violation));
  } else {
    writer.End();
  }
  return absl::OkStatus();
}

int Main(const std::vector<std::string>& paths) {
  int exit_status = 0;
  const auto report = [&exit_status](const absl::Status& status) {
    if (status.ok()) return;
    std::fprintf(stderr, "prove: %s\n", std::string(status.message()).c_str());
    exit_status = 2;
  };
  std::vector<std::string> recordings;
  for (const std::string& path : paths) {
    if (traces::IsRecording(path)) {
      recordings.push_back(path);
    } else {
      report(path.ends_with(".scenario") ? WriteScenario(path) : WriteTrace(path));
    }
  }
  if (!recordings.empty()) report(WriteRecordings(recordings, stdout));
  return exit_status;
}

}  // namespace
}  // namespace lockstep::proof

int main(int argc, char** argv) { return lockstep::proof::Main({argv + 1, argv + argc}); }
