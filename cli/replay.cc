// The verb `replay`: runs a recorded trace again and says whether it is the same run.

#include "sim/recording/replay.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <limits>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "cli/adapter_arguments.h"
#include "cli/arguments.h"
#include "cli/group_recordings.h"
#include "cli/model_trace.h"
#include "cli/program.h"
#include "cli/recording_tools.h"
#include "cli/scenario_replay.h"
#include "cli/stacks/stacks.h"
#include "cli/terminal.h"
#include "cli/trace_printer.h"
#include "cli/verbs.h"
#include "extras/adapters/repeatable.h"
#include "sim/recording/alignment.h"
#include "sim/recording/recorded_check.h"
#include "sim/recording/scenario_record.h"
#include "traces/application.h"
#include "traces/diff.h"
#include "traces/groups.h"
#include "traces/reader.h"
#include "traces/recording_reader.h"
#include "traces/shared_recording.h"
#include "traces/text.h"

namespace lockstep::cli {
namespace {

constexpr int kClean = 0;
constexpr int kReproduced = 1;
constexpr int kUnusable = 2;
constexpr int kDiverged = 3;

struct Arguments {
  std::vector<std::string> paths;
  std::string path;  // The first of them.
  std::string compare;
  std::string tla;
  bool model = false;
  bool verbose = false;
  bool ndjson = false;
  bool recorded = false;
  bool no_color = false;
  std::string scenario;
  TimeWindow stretch;
  AdapterArguments adapter;
  uint64_t group = 0;
  uint64_t from = 0;
  uint64_t to = std::numeric_limits<uint64_t>::max();
};

PrintOptions PrintOptionsOf(const Arguments& arguments, const traces::proto::Header& header = {}) {
  const bool wants_steps = arguments.ndjson || arguments.verbose || arguments.group != 0;
  return {.ndjson = arguments.ndjson, .from = arguments.from, .to = arguments.to, .effects = arguments.verbose,
          .group = arguments.group, .only_application = !wants_steps && traces::IsOfApplication(header)};
}

int Fail(const absl::Status& status) {
  std::fprintf(stderr, "replay: %s\n", std::string(status.message()).c_str());
  return kUnusable;
}

std::string Digest(uint64_t high, uint64_t low) {
  char text[40];
  std::snprintf(text, sizeof text, "%016llx%016llx", static_cast<unsigned long long>(high),
                static_cast<unsigned long long>(low));
  return text;
}

// Reference runs name no build: they are to hold for every one.
bool IsOfAnotherBuild(const traces::proto::Header& header, const Program& program) {
  return header.build() != 0 && header.build() != program.recorder.build;
}

// What the trace is of.
void PrintHead(const traces::proto::Header& header, const std::string& path, const Program& program,
               const Arguments& arguments, std::FILE* out) {
  std::fprintf(out, "%s: seed %llu, recorded by lockstep %s\n", path.c_str(),
               static_cast<unsigned long long>(header.seed()), header.program_version().c_str());
  if (IsOfAnotherBuild(header, program)) {
    std::fprintf(
        out,
        "Note: it was recorded by another build (%016llx; this is %016llx, lockstep %s): the same choices may\n"
        "lead elsewhere here.%s\n",
        static_cast<unsigned long long>(header.build()), static_cast<unsigned long long>(program.recorder.build),
        program.recorder.version.c_str(), arguments.recorded ? "" : " `--recorded` prints what happened there.");
  }
  if (!arguments.ndjson && arguments.tla.empty()) std::fprintf(out, "%s\n", traces::LineHeading().c_str());
}

// Prints the file's own records, without running anything.
int PrintRecorded(const Program& program, const Arguments& arguments, const Palette& palette) {
  const absl::StatusOr<traces::Summary> summary = traces::ReadSummary(arguments.path);
  if (!summary.ok()) return Fail(summary.status());
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(arguments.path);
  if (!reader.ok()) return Fail(reader.status());
  // An adapter's trace holds the lines that --verbose prints.
  if (arguments.verbose && !summary->header.has_adapter()) {
    return Fail(absl::InvalidArgumentError("--recorded runs nothing, so there are no states for --verbose"));
  }
  std::FILE* words = arguments.ndjson ? stderr : stdout;
  PrintHead(summary->header, arguments.path, program, arguments, words);
  TracePrinter printer(PrintOptionsOf(arguments, summary->header), palette);
  traces::proto::Record record;
  while (true) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return Fail(more.status());
    if (!*more) break;
    printer.Print(record);
  }
  if (summary->end.has_violation()) PrintViolation(summary->end, palette, words);
  std::fprintf(words, "As recorded; nothing was run. %llu steps, digest %s\n",
               static_cast<unsigned long long>(summary->end.steps()),
               Digest(summary->end.digest_high(), summary->end.digest_low()).c_str());
  return kClean;
}

// Says where two files part, without running anything.
int CompareTraces(const Arguments& arguments) {
  for (const std::string& path : {arguments.path, arguments.compare}) {
    if (const auto summary = traces::ReadSummary(path); !summary.ok()) return Fail(summary.status());
  }
  absl::StatusOr<traces::Reader> first = traces::Reader::Open(arguments.path);
  if (!first.ok()) return Fail(first.status());
  absl::StatusOr<traces::Reader> second = traces::Reader::Open(arguments.compare);
  if (!second.ok()) return Fail(second.status());
  const auto divergence = traces::FirstDivergence(*first, *second);
  if (!divergence.ok()) return Fail(divergence.status());
  if (!divergence->has_value()) {
    std::printf("The two traces tell the same run.\n");
    return kClean;
  }
  std::printf("The traces part after step %llu, at happening %llu:\n%s\n",
              static_cast<unsigned long long>((*divergence)->step),
              static_cast<unsigned long long>((*divergence)->happening), (*divergence)->description.c_str());
  return kDiverged;
}

// A run that this build cannot repeat is still evidence, so its recorded steps are checked as they stand.
void PrintRecordedCheck(const std::string& path, const Palette& palette, std::FILE* out) {
  const absl::StatusOr<sim::RecordedCheck> check = sim::CheckRecordedSteps(path);
  if (!check.ok()) {
    std::fprintf(out, "The recorded steps cannot be checked: %s\n", std::string(check.status().message()).c_str());
  } else if (check->violation) {
    std::fprintf(out, "%sThe recorded steps violate %s%s at step %llu: %s\n", palette.red,
                 check->violation->property.c_str(), palette.reset,
                 static_cast<unsigned long long>(check->violation->step), check->violation->evidence.c_str());
  } else if (check->steps == 0) {
    std::fprintf(out, "The trace has no steps, so nothing in it was checked.\n");
  } else {
    std::fprintf(out, "The %llu recorded steps were checked as they stand: leaders, votes and commits are safe%s.\n",
                 static_cast<unsigned long long>(check->steps),
                 check->history_is_checked ? ", and the clients' history is linearizable"
                                           : "; the clients' responses were not checked");
  }
}

int PrintVerdict(const sim::Replayable& replayable, const sim::ReplayReport& report, const traces::proto::End& end,
                 const Program& program, const Palette& palette, std::FILE* out) {
  if (end.has_violation()) PrintViolation(end, palette, out);
  if (report.result.violation) std::fputs(report.result.violation->output.c_str(), out);
  if (report.divergence) {
    std::fprintf(
        out,
        "%sDIVERGED%s from the recording after step %llu, at happening %llu (first: the trace, second: now):\n%s\n",
        palette.red, palette.reset, static_cast<unsigned long long>(report.divergence->step),
        static_cast<unsigned long long>(report.divergence->happening), report.divergence->description.c_str());
    std::fprintf(
        out, "%s\n",
        sim::HasEarlierRules(replayable.trace.header.scenario())
            ? "The trace follows earlier rules of the simulator, so this build cannot repeat all of it, even if the\n"
              "tested code is the same. `replay --recorded` and `view` show the run as it was."
        : program.recorder.adapter
            ? "If the adapter has changed, run `fuzz` again to check the change. If not, "
              "the library\ndoes not repeat this run; `replay --recorded` and `view` show it as it was."
        : replayable.trace.header.build() != program.recorder.build
            ? "The trace is of another build, which decided differently."
        : program.is_own
            ? "The trace is of this very build, so the program depends on something that the trace does not hold.\n"
              "Look for a changed environment variable, flag or file, a static variable, or a real clock."
            : "The trace is of this very build: a run depends on something else than its choices, a defect.");
    if (report.divergence->step < std::max(replayable.trace.end.steps(), end.steps())) {
      std::fprintf(out, "The runs differ from step %llu on.\n",
                   static_cast<unsigned long long>(report.divergence->step + 1));
    }
    std::fputs(absl::StrCat("Matched: the first ", report.divergence->step, " of ", replayable.trace.end.steps(),
                            " steps, ", report.faults.repeated, " of ", report.faults.total, " faults and ",
                            report.operations.repeated, " of ", report.operations.total, " recorded client operations.\n")
                   .c_str(),
               out);
    if (replayable.IsReproducedBy(report.result)) {
      std::fprintf(out, "%sStill fails%s: this run violates %s too.\n", palette.red, palette.reset,
                   end.violation().property().c_str());
      return kReproduced;
    }
    if (replayable.trace.end.has_violation()) {
      std::fprintf(out, "This is no reproduction: this run does not violate %s.\n",
                   sim::FailureName(replayable.trace.end.violation()).c_str());
    }
    if (!program.recorder.adapter) PrintRecordedCheck(replayable.path, palette, out);
    if (!end.has_violation()) return kDiverged;
    std::fprintf(out, "%sNow fails%s: unlike the recorded run, this run violates %s.\n", palette.red, palette.reset,
                 sim::FailureName(end.violation()).c_str());
    return kReproduced;
  }
  const traces::proto::End& recorded = replayable.trace.end;
  const std::string digest =
      recorded.digest_high() == end.digest_high() && recorded.digest_low() == end.digest_low()
          ? absl::StrCat("digest ", Digest(end.digest_high(), end.digest_low()), " as recorded")
          : "every step as recorded (the trace's digest follows another definition, and is not compared)";
  if (end.has_violation()) {
    std::fprintf(out, "%sReproduced%s: the same violation after %llu steps, %s.\n", palette.red, palette.reset,
                 static_cast<unsigned long long>(report.result.steps), digest.c_str());
    return kReproduced;
  }
  std::fprintf(out, "%sNo violation%s, as recorded: %llu steps, %.3f s of simulated time, %s.\n", palette.green,
               palette.reset, static_cast<unsigned long long>(report.result.steps),
               static_cast<double>(report.result.simulated_micros) / 1e6, digest.c_str());
  return kClean;
}

// Prints the kept run of a library that does not repeat its runs.
int PrintUnrepeatable(const Program& program, Arguments arguments, const Palette& palette) {
  arguments.recorded = true;
  if (PrintRecorded(program, arguments, palette) != kClean) return kUnusable;
  std::fprintf(arguments.ndjson ? stderr : stdout,
               "%sNot repeatable%s: this is the run that was kept. Running it again needs the same output for the same "
               "inputs,\nso check a fix with `fuzz`.\n",
               palette.yellow, palette.reset);
  return kReproduced;
}

int RunAgain(const Program& base, const Arguments& arguments, const Palette& palette) {
  const absl::StatusOr<sim::Replayable> replayable = sim::LoadTrace(arguments.path);
  if (!replayable.ok()) return Fail(replayable.status());
  if (arguments.tla.empty() && sim::adapter::IsMarkedNotRepeatable(replayable->trace.end.violation().evidence())) {
    return PrintUnrepeatable(base, arguments, palette);
  }
  const absl::StatusOr<Program> chosen =
      arguments.adapter.ProgramForTrace(base, arguments.path, replayable->trace.header);
  if (!chosen.ok()) return Fail(chosen.status());
  const Program& program = *chosen;
  const sim::StackInfo& stack = sim::InfoOf(replayable->scenario);
  if (stack.needs_adapter && !arguments.tla.empty()) {
    return Fail(absl::InvalidArgumentError("--tla: the specification describes Lockstep's core, and not an adapter"));
  }
  if (stack.runs_users_program && program.stack != stack.id) {
    return Fail(absl::InvalidArgumentError(
        arguments.path + " is a run of an application: replay it with the program that wrote it, or add --recorded"));
  }
  std::FILE* words = arguments.ndjson ? stderr : stdout;
  PrintHead(replayable->trace.header, arguments.path, program, arguments, words);
  TracePrinter printer(PrintOptionsOf(arguments, replayable->trace.header), palette);
  traces::proto::End end;
  sim::ReplayView view{.run = program.recorder.run};
  // The same sources replay exactly, but a user's program may also depend on its libraries and its environment.
  if (!replayable->draws.empty() && (program.is_own || replayable->trace.header.build() != program.recorder.build)) {
    if (const auto found = sim::Reproduce(*replayable, view.run)) view.alignment = found->alignment;
  }
  view.record = [&](const traces::proto::Record& record) {
    if (record.has_end()) end = record.end();
    if (arguments.tla.empty()) printer.Print(record);
  };
  const auto group = arguments.tla.empty() ? arguments.group : traces::ChooseGroup(arguments.path, arguments.group);
  if (!group.ok()) return Fail(group.status());
  TraceCollector collector(arguments.to, *group);
  if (!arguments.tla.empty()) view.observer = &collector;
  if (arguments.verbose) view.state = [&printer](const State& state) { printer.Print(state); };
  const absl::StatusOr<sim::ReplayReport> report = sim::Replay(*replayable, view);
  if (!report.ok()) return Fail(report.status());
  if (!arguments.tla.empty()) {
    if (const absl::Status status = collector.Write(arguments.tla); !status.ok()) return Fail(status);
    std::fprintf(words, "Wrote %s: %llu steps in the specification's words.\n", arguments.tla.c_str(),
                 static_cast<unsigned long long>(collector.steps()));
  }
  return PrintVerdict(*replayable, *report, end, program, palette, words);
}

}  // namespace

int RunReplay(const Program& program, int argc, char** argv) {
  Arguments arguments;
  CLI::App app(
      "Replays a trace, prints its events, and checks that the run matches the recorded one. It also runs scenario\n"
      "files (docs/scenarios.md), and replays the recordings of a real cluster to print a timeline. For recordings,\n"
      "pass the members' data directories or files from `recording save`; several files of one member are merged.\n"
      "Exit status: 0 no violation, as recorded; 1 the run violates a property, or a scenario violates a\n"
      "property or an expectation; 2 invalid arguments or input; 3 the run differs, and violates nothing.",
      program.command + " replay");
  app.add_option("file", arguments.paths, "A trace from `fuzz`, a scenario file, or the recordings of cluster members")
      ->required();
  app.add_flag("-v,--verbose", arguments.verbose, "Print each step's effects, and the node's whole state after it");
  app.add_option("--from", arguments.from, "The first step to print");
  app.add_option("--to", arguments.to, "The last step to print");
  app.add_flag("--ndjson,--json", arguments.ndjson, "Print one JSON object per line; other messages go to standard error");
  app.add_flag("--recorded", arguments.recorded, "Print the recorded events without replaying them");
  app.add_option("--compare", arguments.compare,
                 "Print the first difference between the trace and this other trace, without replaying either");
  app.add_option(
      "--tla", arguments.tla,
      "Write the steps up to --to as actions of the specification (NDJSON), for `./run tlc Trace FILE` and --model");
  app.add_flag("--model", arguments.model,
               "Check a file from --tla, line by line, against the C++ version of the specification");
  app.add_option("--group", arguments.group, "Of several Raft groups in recordings or in a trace, the one to print")
      ->check(CLI::PositiveNumber);
  app.add_option("--scenario", arguments.scenario,
                 "For recordings: write the events of a time window as a scenario file for the simulator");
  app.add_option("--at", arguments.stretch.at,
                 "With --scenario: the midpoint of the window (default: the first violation, or else the "
                 "longest period without a leader)");
  app.add_option("--seconds", arguments.stretch.seconds, "With --scenario: the length of the window")
      ->capture_default_str()
      ->check(CLI::Range(TimeWindow::kSecondsMin, TimeWindow::kSecondsMax).description(""));
  if (!program.is_own) arguments.adapter.AddOptions(app, /*can_waive=*/false);
  app.add_flag("--no-color", arguments.no_color, "Disable coloured output");
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  if (arguments.scenario.empty() && app.count("--at") + app.count("--seconds") != 0) {
    std::fprintf(stderr, "replay: --at and --seconds have no effect without --scenario\n");
  }
  arguments.path = arguments.paths.front();
  const bool is_recording = traces::IsRecording(arguments.path) || traces::IsSharedRecording(arguments.path);
  if (is_recording && program.recordings == nullptr) return Fail(RecordingsUnsupported(arguments.path));
  if (arguments.group != 0 && !is_recording) {
    if (const auto group = traces::ChooseGroup(arguments.path, arguments.group); !group.ok()) return Fail(group.status());
  }
  if (arguments.paths.size() > 1 && !is_recording) {
    std::fprintf(stderr, "replay: %s is no recording of a member: give one trace or scenario file\n",
                 arguments.path.c_str());
    return kUnusable;
  }
  if (arguments.from > arguments.to) {
    std::fprintf(stderr, "replay: --from=%llu is behind --to=%llu\n", static_cast<unsigned long long>(arguments.from),
                 static_cast<unsigned long long>(arguments.to));
    return kUnusable;
  }
  if (!arguments.scenario.empty() && (!is_recording || !IsScenarioFile(arguments.scenario))) {
    std::fprintf(stderr, "replay: --scenario=%s: %s\n", arguments.scenario.c_str(),
                 is_recording ? "a scenario file is known by its name, NAME.scenario"
                              : "it is written of what members recorded; `shrink` writes one of a trace");
    return kUnusable;
  }
  if (!arguments.tla.empty()) {
    const bool reruns = !arguments.recorded && arguments.compare.empty() && !arguments.model && !is_recording &&
                        !IsScenarioFile(arguments.path);
    const std::string why = reruns ? WhyNotOutput(arguments.tla, arguments.paths) : "it needs a trace that is run again";
    if (!why.empty()) return Fail(absl::InvalidArgumentError("--tla: " + why));
  }
  if (arguments.recorded && (is_recording || IsScenarioFile(arguments.path) || arguments.model)) {
    return Fail(
        absl::InvalidArgumentError("--recorded needs a trace from `fuzz`; leave it out to run " + arguments.path));
  }
  if (arguments.model && !arguments.compare.empty())
    return Fail(absl::InvalidArgumentError("give --model or --compare"));
  if ((is_recording || arguments.model || !arguments.compare.empty()) &&
      app.count("--from") + app.count("--to") + app.count("--verbose") != 0) {
    std::fprintf(stderr, "replay: no steps are printed, so --from, --to and --verbose have no effect\n");
  }
  if (arguments.model) return CheckModelTrace(arguments.path);
  if (!arguments.compare.empty()) return CompareTraces(arguments);
  const Palette palette = PaletteFor(UseColor(stdout, arguments.no_color));
  if (is_recording) {
    GroupRecordings recordings;
    if (const absl::Status status = recordings.Extract(arguments.paths, arguments.group); !status.ok()) {
      std::fprintf(stderr, "replay: %s\n", std::string(status.message()).c_str());
      return kUnusable;
    }
    return program.recordings->replay(recordings.paths(), arguments.ndjson, arguments.scenario, arguments.stretch,
                                      palette, recordings.is_corrupt());
  }
  if (IsScenarioFile(arguments.path)) {
    return ReplayScenario(arguments.path, PrintOptionsOf(arguments), arguments.verbose, palette);
  }
  return arguments.recorded ? PrintRecorded(program, arguments, palette) : RunAgain(program, arguments, palette);
}

}  // namespace lockstep::cli
