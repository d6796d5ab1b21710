// The verb `shrink`: makes a failing run as small as it can be.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <limits>
#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/adapter_arguments.h"
#include "cli/arguments.h"
#include "cli/campaign/report.h"
#include "cli/cpus.h"
#include "cli/fault_story.h"
#include "cli/interrupt.h"
#include "cli/process_story.h"
#include "cli/program.h"
#include "cli/safe_output.h"
#include "cli/stacks/stacks.h"
#include "cli/terminal.h"
#include "cli/verbs.h"
#include "extras/adapters/repeatable.h"
#include "sim/choices.h"
#include "sim/recording/alignment.h"
#include "sim/recording/record.h"
#include "sim/recording/replay.h"
#include "sim/run.h"
#include "sim/shrink/coarse.h"
#include "sim/shrink/draws.h"
#include "sim/shrink/events.h"
#include "sim/shrink/lines.h"
#include "sim/shrink/shrinker.h"
#include "sim/shrink/streams.h"
#include "sim/shrink/transcriber.h"

namespace lockstep::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr double kSecondsByDefault = 60;
constexpr int kSecondsMax = 100'000'000;
// Of the time that there is, for parts and draws; the rest is for the lines of the scenario file, if there can be one.
constexpr double kShareOfDraws = 0.4;

struct ShrinkArguments {
  std::string path;
  std::string output;
  double seconds = kSecondsByDefault;
  uint64_t runs = std::numeric_limits<uint64_t>::max();
  uint32_t jobs = 0;
  AdapterArguments adapter;
};

int FailShrink(const std::string& message) {
  std::fprintf(stderr, "shrink: %s\n", message.c_str());
  return 2;
}

// The line that tells how far it is: redrawn on a terminal, now and then in a log.
class Line {
 public:
  Line() : live_(IsTerminal(stderr)), began_(Clock::now()) {}
  ~Line() { Clear(); }

  void Show(const sim::ShrinkProgress& progress) {
    const double seconds = Seconds();
    if (!live_ && seconds < next_) return;
    next_ = seconds + 5;
    std::fprintf(stderr, "%s%s: %s of %s left, %s runs, %.1f s%s", live_ ? EraseLine() : "", progress.what.c_str(),
                 WithThousands(progress.size).c_str(), WithThousands(progress.before).c_str(),
                 WithThousands(progress.runs).c_str(), seconds, live_ ? "" : "\n");
    shown_ = true;
  }
  void Clear() {
    if (live_ && shown_) std::fputs(EraseLine(), stderr);
    shown_ = false;
  }
  double Seconds() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }

 private:
  const bool live_;
  const Clock::time_point began_;
  double next_ = 0;
  bool shown_ = false;
};

std::string WithoutExtension(const std::string& path) {
  const size_t dot = path.rfind('.');
  return dot == std::string::npos || path.find('/', dot) != std::string::npos ? path : path.substr(0, dot);
}

// Runs it again. Nothing if this program does not fail as the trace says.
std::optional<sim::FailingRun> RepeatFailure(const sim::Runner& run, const sim::Replayable& replayable) {
  const std::optional<sim::Reproduction> found = sim::Reproduce(replayable, run);
  if (!found.has_value()) return std::nullopt;
  const sim::RunResult& result = found->result;
  return sim::FailingRun{replayable.scenario, found->draws, *result.violation, result.steps, sim::EventsOf(result), 0};
}

// The scenario file of a run, as short as it can be. Nothing if it does not fail when written down.
std::optional<sim::ShrunkLines> LinesOf(const sim::FailingRun& run, const sim::ShrinkOptions& options) {
  if (!sim::InfoOf(run.scenario).has_scenario_files) return std::nullopt;
  sim::Transcriber transcriber(run.scenario);
  sim::Choices choices = sim::Choices::Replay(run.draws);
  (void)options.run(run.scenario, choices, &transcriber, {});
  return sim::ShrinkLines(transcriber.TakeScript(), run.violation, options);
}

absl::Status WriteScenario(sim::ShrunkLines& lines, const std::string& source, const std::string& path) {
  lines.script.comment = {absl::StrCat("Breaks ", lines.violation.property, ". Shrunk from ", source, "."),
                          sim::kRegressionTestComment, "", lines.violation.evidence};
  std::ofstream file(path);
  file << sim::ToString(lines.script);
  file.close();
  if (!file) return absl::UnavailableError(absl::StrCat(path, ": cannot be written"));
  return absl::OkStatus();
}

// A scenario file plays only the Raft cores, step by step.
std::string WhyNoScenario(const Program& program, const sim::FailingRun& run) {
  const sim::StackInfo& stack = sim::InfoOf(run.scenario);
  const std::string& property = run.violation.property;
  if (stack.needs_adapter) return "The trace is the result; a run of an adapter has no scenario file.";
  if (stack.has_processes) {
    return "No scenario file: it cannot describe programs, operators or several groups, so the trace is the result.";
  }
  if (*stack.beyond_core == '\0') {
    return absl::StrCat("No scenario file: ", property,
                        " depends on more than the order of steps (time, or what clients were told).");
  }
  return absl::StrCat("No scenario file: it plays only the Raft cores, and with these steps they keep ", property,
                      ". What breaks it lies around them (", stack.name(), " stack: ", stack.beyond_core,
                      program.is_own ? ", state machine" : "",
                      "), or depends on time or on what clients were told: the trace is the result.");
}

// An adapter allows few attempts, so its run gets the shrinker that needs few, before and after the thorough one.
sim::FailingRun ShrinkBothWays(sim::FailingRun run, sim::ShrinkOptions options) {
  const Clock::time_point end = options.deadline;
  uint64_t runs = 0;
  for (const auto& [is_thorough, parts] : {std::pair(false, 4), {true, 2}, {false, 2}, {true, 1}}) {
    options.deadline = Clock::now() + (end - Clock::now()) / parts;
    run = is_thorough ? sim::ShrinkDraws(run, options) : sim::ShrinkStreams(run, sim::InfoOf(run.scenario), options);
    runs += run.runs;
  }
  run.runs = runs;
  return run;
}

// The random search needs hundreds of attempts, so it gets only the time that the coarse one leaves.
sim::FailingRun ShrinkProcesses(const sim::FailingRun& failing, const sim::ShrinkOptions& options) {
  const sim::StackInfo& stack = sim::InfoOf(failing.scenario);
  const sim::FailingRun coarse = sim::ShrinkCoarsely(failing, stack, options);
  if (options.Over()) return coarse;
  sim::ShrinkOptions sooner = options;
  sooner.deadline -= (options.deadline - Clock::now()) / 3;
  const sim::FailingRun searched = sim::ShrinkStreams(coarse, stack, sooner);
  sim::FailingRun best = sim::ShrinkCoarsely(searched, stack, options);
  best.runs += coarse.runs + searched.runs;
  return best;
}

void PrintRun(const char* what, const sim::FailingRun& run) {
  uint64_t faults = 0;
  for (const sim::FaultRow& row : sim::FaultTable()) faults += run.scenario.fault_ppm[row.fault] != 0 ? 1 : 0;
  const sim::StackInfo& stack = sim::InfoOf(run.scenario);
  if (stack.runs_users_program) {
    std::printf("%-8s %s events (calls, locks, log lines and faults), beside %s steps of the servers\n", what,
                WithThousands(run.events).c_str(), WithThousands(run.steps).c_str());
    return;
  }
  std::printf("%-8s %s events, %u nodes, %u clients, %llu kinds of faults, %s steps%s, %s draws\n", what,
              WithThousands(run.events).c_str(), run.scenario.servers, run.scenario.clients,
              static_cast<unsigned long long>(faults), WithThousands(run.steps).c_str(),
              stack.needs_adapter ? "" : " of the core", WithThousands(run.loud_draws()).c_str());
}

int Shrink(const Program& base, const ShrinkArguments& arguments) {
  const absl::StatusOr<sim::Replayable> replayable = sim::LoadTrace(arguments.path);
  if (!replayable.ok()) return FailShrink(std::string(replayable.status().message()));
  if (!replayable->trace.end.has_violation()) {
    return FailShrink(absl::StrCat(arguments.path, ": the run does not fail: there is nothing to keep"));
  }
  if (sim::adapter::IsMarkedNotRepeatable(replayable->trace.end.violation().evidence())) {
    return FailShrink(arguments.path +
                      ": the run is not repeatable, and shrinking needs the same output for the same inputs. "
                      "`replay` and `view` show the run, and where its repetition differed");
  }
  const absl::StatusOr<Program> chosen =
      arguments.adapter.ProgramForTrace(base, arguments.path, replayable->trace.header);
  if (!chosen.ok()) return FailShrink(std::string(chosen.status().message()));
  const Program& program = *chosen;
  const sim::StackInfo& stack = sim::InfoOf(replayable->scenario);
  if (stack.runs_users_program && program.stack != stack.id) {
    return FailShrink(arguments.path + " is a run of an application: shrink it with the program that wrote it");
  }
  const std::optional<sim::FailingRun> failing = RepeatFailure(program.recorder.run, *replayable);
  if (!failing.has_value()) {
    return FailShrink(absl::StrCat(arguments.path, ": this program does not break ",
                                   sim::FailureName(replayable->trace.end.violation()),
                                   " in that run. `replay` tells where the two part"));
  }
  std::printf("%s: %s\n", arguments.path.c_str(), failing->violation.property.c_str());
  PrintRun("before", *failing);

  CatchInterrupts();
  Line line;
  const auto began = Clock::now();
  const auto after = [began](double seconds) {
    return began + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  };
  sim::ShrinkOptions options{.run = program.recorder.run};
  options.jobs = arguments.jobs;
  options.runs_max = arguments.runs;
  options.stop = &Interrupted();
  options.progress = [&line](const sim::ShrinkProgress& progress) { line.Show(progress); };
  options.deadline = began;
  const bool can_be_lines = LinesOf(*failing, options).has_value();
  options.deadline = after(arguments.seconds * (can_be_lines ? kShareOfDraws : 1));
  const sim::FailingRun smaller = stack.needs_adapter   ? ShrinkBothWays(*failing, options)
                                  : stack.has_processes ? ShrinkProcesses(*failing, options)
                                                        : sim::ShrinkDraws(*failing, options);
  options.deadline = after(arguments.seconds);
  std::optional<sim::ShrunkLines> lines = LinesOf(smaller, options);
  if (!lines.has_value() && can_be_lines) lines = LinesOf(*failing, options);
  line.Clear();

  PrintRun("after", smaller);
  const std::string trace = arguments.output + ".trace", scenario = arguments.output + ".scenario";
  FaultStory story;
  ProcessStory summary;
  const absl::StatusOr<sim::RunResult> recorded =
      sim::RecordRun(smaller.scenario, sim::Choices::Replay(smaller.draws), program.recorder, trace,
                     [&](const traces::proto::Record& record) {
                       if (stack.has_processes) stack.runs_users_program ? story.Take(record) : summary.Take(record);
                     });
  if (!recorded.ok()) return FailShrink(std::string(recorded.status().message()));
  if (program.recorder.adapter && !replayable->IsReproducedBy(*recorded)) {
    return FailShrink(
        "the smallest run does not fail in new processes, so the library does not repeat its runs, or keeps "
        "state across `boot`. Run `conform`, or shrink with --new-processes");
  }
  if (stack.runs_users_program) {
    constexpr size_t kStoryLinesMax = 200;
    std::printf("\nThe faults that remain, and what each process did around them:\n");
    for (const std::string& told : story.Tell(kStoryLinesMax)) std::printf("%s\n", told.c_str());
    std::printf("%s: %s\n%s\n", smaller.violation.property.c_str(), smaller.violation.evidence.c_str(),
                recorded->violation.has_value() ? recorded->violation->output.c_str() : "");
  } else if (!lines.has_value()) {
    if (stack.has_processes) {
      std::printf("\n%s: %s\n", smaller.violation.property.c_str(), smaller.violation.evidence.c_str());
      for (const std::string& told : summary.Tell()) std::printf("%s\n", told.c_str());
    }
    std::printf("%s\n", WhyNoScenario(program, *failing).c_str());
  } else if (const absl::Status status = WriteScenario(*lines, arguments.path, scenario); !status.ok()) {
    return FailShrink(std::string(status.message()));
  } else {
    std::printf(
        "as lines %s events, %llu nodes, %s steps of the core\n", WithThousands(sim::EventsOf(lines->script)).c_str(),
        static_cast<unsigned long long>(lines->script.setup.front().number), WithThousands(lines->steps).c_str());
  }
  std::printf("%s in %.1f s%s\n\nTrace:    %s\n",
              absl::StrCat(WithThousands(smaller.runs + (lines ? lines->runs : 0)), " runs").c_str(), line.Seconds(),
              Interrupted() ? ", interrupted: this is the best so far"
              : options.Over() ? ", out of time: more --seconds may find a smaller run" : "", trace.c_str());
  if (lines.has_value()) std::printf("Scenario: %s\n", scenario.c_str());
  std::printf("Replay:   %s replay %s%s\n", program.command.c_str(), ShellWord(lines ? scenario : trace).c_str(),
              AdapterOption(program).c_str());
  return 0;
}

}  // namespace

int RunShrink(const Program& program, int argc, char** argv) {
  ShrinkArguments arguments;
  CLI::App app(
      "Minimizes a failing run while it still violates the same property. It first reduces the run's size and random\n"
      "choices, and then the lines of an equivalent scenario file. Each attempt is a run of the simulator. Ctrl-C\n"
      "saves the smallest run found so far.\n"
      "Exit status: 0 success; 2 invalid arguments or input.",
      program.command + " shrink");
  app.add_option("file", arguments.path, "The trace of a failing run, from `fuzz`")->required();
  app.add_option("--output", arguments.output, "Write NAME.trace and NAME.scenario (default: FILE-small)");
  app.add_option("--seconds", arguments.seconds, absl::StrCat("Stop after this many seconds (default: ", kSecondsByDefault, ")"));
  app.add_option("--runs", arguments.runs, "End each stage after this many runs; with --jobs=1, the result repeats")
      ->check(CLI::PositiveNumber);
  app.add_option("--jobs", arguments.jobs, "The number of parallel runs (default: one per usable CPU)")
      ->check(CLI::Range(1, 1024));
  if (!program.is_own) arguments.adapter.AddOptions(app, /*can_waive=*/false);
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  if (arguments.jobs == 0) arguments.jobs = CpusAllowed();
  if (arguments.output.empty()) arguments.output = WithoutExtension(arguments.path) + "-small";
  if (!(arguments.seconds >= 0 && arguments.seconds <= kSecondsMax)) {
    return FailShrink(absl::StrCat("--seconds: expected a number from 0 to ", kSecondsMax));
  }
  if (const std::string why = WhyNotOutput(arguments.output + ".trace", {arguments.path}); !why.empty())
    return FailShrink(why);
  return Shrink(program, arguments);
}

}  // namespace lockstep::cli
