// The verb `fuzz`: drives clusters through failure scenarios, one for each seed, until one fails.

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <random>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/adapter_arguments.h"
#include "cli/arguments.h"
#include "cli/campaign/file.h"
#include "cli/campaign/output.h"
#include "cli/campaign/plan.h"
#include "cli/campaign/report.h"
#include "cli/campaign/shard.h"
#include "cli/campaign/situations.h"
#include "cli/campaign/summary.h"
#include "cli/cpus.h"
#include "cli/failure.h"
#include "cli/hang_guard.h"
#include "cli/interrupt.h"
#include "cli/program.h"
#include "cli/progress.h"
#include "cli/safe_output.h"
#include "cli/stacks/stacks.h"
#include "cli/terminal.h"
#include "cli/verbs.h"
#include "extras/adapters/adapter_runner.h"
#include "extras/adapters/conformance.h"
#include "sim/faults.h"

namespace lockstep::cli {
namespace {

constexpr uint64_t kSavedSeedsMax = 100;

struct Arguments {
  uint64_t seeds = 0;
  double minutes = 0;
  std::optional<uint64_t> start_seed;
  uint32_t nodes = 0;
  uint32_t jobs = 0;
  std::string faults = "all";
  std::string stack_name;
  sim::Stack stack = sim::kDefaultStack;
  std::string output = ".";
  std::optional<std::string> shard;
  uint32_t shard_index = 0;
  uint32_t shards = 1;
  std::string result;
  double checkpoint_seconds = ShardOptions().checkpoint_seconds;
  CampaignOutput reports;
  AdapterArguments adapter;
  bool keep_going = false;
  bool disk_engine = false;
  bool saves_passes = false;
  bool list_faults = false;
};

int FailUsage(const std::string& message) {
  std::fprintf(stderr, "fuzz: %s\n", message.c_str());
  return 2;
}

// Without CLI11's own text for it, which spells out the largest double.
CLI::Validator Positive() {
  return CLI::Validator(
      [](std::string& text) -> std::string {
        double number = 0;
        const bool is_number = CLI::detail::lexical_cast(text, number) && std::isfinite(number);
        return is_number && number > 0 ? "" : absl::StrCat("'", text, "' is not a number above 0");
      },
      "");
}

void ListFaults(sim::Stack stack) {
  for (const sim::FaultRow& row : sim::FaultTable()) {
    if (row.known(stack)) std::printf("  %-18s %s\n", row.name, row.description);
  }
}

// Sets the index and the number of shards from --shard, and the default for --result.
absl::Status ParseShard(Arguments& arguments) {
  if (!arguments.shard.has_value()) return absl::OkStatus();
  const std::pair<std::string, std::string> parts = absl::StrSplit(*arguments.shard, absl::MaxSplits('/', 1));
  if (!absl::SimpleAtoi(parts.first, &arguments.shard_index) || !absl::SimpleAtoi(parts.second, &arguments.shards) ||
      arguments.shards > kShardsMax || arguments.shard_index >= arguments.shards) {
    return absl::InvalidArgumentError(absl::StrCat("--shard=", *arguments.shard,
                                                   ": expected I/N, where N is the number of shards (at most ",
                                                   kShardsMax, ") and I is an index from 0 to N-1"));
  }
  if (arguments.result.empty()) {
    const std::string name = absl::StrCat("shard-", arguments.shard_index, "-of-", arguments.shards, kResultExtension);
    arguments.result = (std::filesystem::path(arguments.output) / name).lexically_normal();
  }
  return absl::OkStatus();
}

// Makes the folder for traces, before hours of work are lost for want of it.
absl::Status PrepareFolder(const std::string& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (!error && !std::filesystem::is_directory(folder)) error = std::make_error_code(std::errc::not_a_directory);
  if (error) return absl::UnavailableError(absl::StrCat("cannot use --output=", folder, ": ", error.message()));
  return absl::OkStatus();
}

// Another one each time, so that each campaign searches new ground; short enough to be read out.
uint64_t DrawStartSeed() {
  std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1, 999'999'999'999)(device);
}

// Returns the first seed. All shards must agree on it, and so must a rerun that resumes from a result file.
uint64_t StartSeed(const Arguments& arguments) {
  if (arguments.start_seed.has_value()) return *arguments.start_seed;
  if (arguments.shard.has_value()) return 1;
  if (!arguments.result.empty()) {
    if (const absl::StatusOr<ShardResult> saved = LoadResult(arguments.result); saved.ok()) {
      return saved->plan.start_seed;
    }
  }
  return DrawStartSeed();
}

CampaignPlan PlanOf(const Program& program, const Arguments& arguments, const std::vector<sim::Fault>& faults) {
  CampaignPlan plan = PlanFor(program);
  plan.stack = arguments.stack_name;
  plan.start_seed = StartSeed(arguments);
  plan.seeds = arguments.seeds;
  plan.minutes = arguments.minutes;
  plan.nodes = arguments.nodes;
  plan.faults = FaultsText(faults, arguments.stack);
  plan.disk_engine = arguments.disk_engine;
  plan.shards = arguments.shards;
  return plan;
}

// Returns the names of those `faults` that the application's deployment rules out.
std::vector<std::string> ImpossibleAmong(const std::vector<sim::Fault>& faults, const CampaignPlan& plan) {
  std::vector<std::string> names;
  for (const sim::Fault fault : faults) {
    if (std::ranges::count(plan.impossible_faults, ToString(fault)) != 0) names.emplace_back(ToString(fault));
  }
  return names;
}

// Returns a line for each flag that has no effect on an application.
std::string NotesOnFlags(const Program& program, const CampaignPlan& plan, const std::vector<sim::Fault>& faults) {
  if (!sim::InfoOf(program.stack).runs_users_program) return "";
  std::string notes;
  if (const auto names = ImpossibleAmong(faults, plan); !names.empty() && plan.faults != "all") {
    absl::StrAppend(&notes, "Note: --faults=", absl::StrJoin(names, ","),
                    " has no effect, because the deployment lacks the key-value store or its operator.\n");
  }
  if (plan.nodes != 0 && !HasOwnServers(program.recorder.run, program.stack))
    notes += "Note: --nodes has no effect, because the simulator runs no servers of its own for this deployment.\n";
  return notes;
}

// What is about to happen.
std::string Heading(const Arguments& arguments, const CampaignPlan& plan, const std::vector<sim::Fault>& faults) {
  const SeedRange range = SeedsOfShard(plan, arguments.shard_index);
  const std::string amount = arguments.seeds > 0 ? WithThousands(range.count) + " seeds"
                                                 : absl::StrCat(arguments.minutes, " minutes of seeds");
  const std::string shard =
      arguments.shard ? absl::StrCat("shard ", arguments.shard_index, "/", plan.shards, ": ") : "";
  const sim::StackInfo& stack = sim::InfoOf(arguments.stack);
  std::string heading = absl::StrCat("Running ", shard, amount, " from ", range.first, ", ", arguments.jobs,
                                     " at a time; each simulates ");
  if (!stack.runs_users_program) {
    absl::StrAppend(&heading, arguments.nodes > 0 ? absl::StrCat(arguments.nodes) : stack.cluster_sizes, " ");
  }
  heading += stack.servers;
  if (stack.needs_adapter) {
    return absl::StrCat(heading, " of ", plan.adapter.greeting, plan.adapter.waived.empty() ? "" : ", without ",
                        plan.adapter.waived);
  }
  const size_t kinds = faults.size() - ImpossibleAmong(faults, plan).size();
  return absl::StrCat(heading, ", under ", kinds, kinds == 1 ? " kind of fault" : " kinds of faults");
}

// Saves `result` if there is a result file. Returns false, after a message, if that fails.
bool Save(const Arguments& arguments, const ShardResult& result) {
  const absl::Status status = arguments.result.empty() ? absl::OkStatus() : SaveResult(arguments.result, result);
  if (!status.ok()) std::fprintf(stderr, "fuzz: %s\n", std::string(status.message()).c_str());
  return status.ok();
}

// Runs the seeds of a campaign that has passed again, and writes their traces. Returns false, after a message, if that fails.
bool SaveTraces(const Program& program, const Arguments& arguments, const std::vector<sim::Fault>& faults,
                const ShardResult& result) {
  const sim::SwarmOptions swarm = sim::SwarmOf({.stack = arguments.stack,
                                                .nodes = arguments.nodes,
                                                .faults = faults,
                                                .disk_engine = arguments.disk_engine,
                                                .run = program.recorder.run});
  for (uint64_t i = 0; i < result.tally.seeds; ++i) {
    const uint64_t seed = SeedsOfShard(result.plan, arguments.shard_index).first + i;
    const std::string path = TracePath(arguments.output, seed);
    const auto run = sim::RecordRun(sim::DrawScenario(seed, swarm), sim::Choices::Seeded(seed), program.recorder, path);
    if (!run.ok()) {
      std::fprintf(stderr, "fuzz: %s\n", std::string(run.status().message()).c_str());
      return false;
    }
    std::fprintf(stderr, "Trace: %s\n", path.c_str());
    if (run->violation) std::fprintf(stderr, "Unlike the first run, this one violates %s.\n", run->violation->property.c_str());
  }
  return true;
}

int Fuzz(const Program& program, const Arguments& arguments, const std::vector<sim::Fault>& faults) {
  const bool is_resumable = !arguments.result.empty();
  if (is_resumable) {
    CatchInterruptsAndRepeatedTermination();
  } else {
    CatchInterrupts();
  }
  const absl::StatusOr<ShardResult> start =
      OpenShard(PlanOf(program, arguments, faults), arguments.shard_index, arguments.keep_going, arguments.result);
  if (!start.ok()) return FailUsage(std::string(start.status().message()));
  // This finds out that the file cannot be written before any work is done.
  if (!Save(arguments, *start)) return 2;
  std::fprintf(stderr, "%s\n", Heading(arguments, start->plan, faults).c_str());
  std::fputs(NotesOnFlags(program, start->plan, faults).c_str(), stderr);
  if (start->tally.seeds > 0) {
    std::fprintf(stderr, "%s after %s, from %s\n", start->IsFinished() ? "Already finished" : "Resuming",
                 SeedsWord(start->tally.seeds).c_str(), arguments.result.c_str());
  }
  ProgressLine line(stderr, IsTerminal(stderr), TerminalWidth(stderr));
  ShardOptions options{.jobs = arguments.jobs,
                       .trace_directory = arguments.output,
                       .checkpoint_seconds = arguments.checkpoint_seconds,
                       .progress = [&line](const Progress& progress) { line.Show(progress); }};
  // If a checkpoint fails, the campaign goes on, because a later one may succeed.
  if (is_resumable) options.checkpoint = [&arguments](const ShardResult& so_far) { Save(arguments, so_far); };
  // A user's program has its own watchdog (cli/isolation).
  constexpr int kHangCpuMillis = 30'000;
  Program guarded = program;
  if (!program.is_own) guarded.recorder.run = GuardAgainstHangs(program.recorder.run, kHangCpuMillis);
  const ShardResult result = RunShard(guarded, *start, options, Interrupted());
  line.Clear();
  const bool is_saved = Save(arguments, result);
  if (is_resumable && is_saved) std::fprintf(stderr, "Result: %s\n", arguments.result.c_str());
  const bool has_traces =
      !arguments.saves_passes || !result.tally.failures.empty() || SaveTraces(program, arguments, faults, result);
  CampaignSummary summary = SummaryOf(result);
  summary.is_resumable = is_resumable;
  const bool is_written = arguments.reports.Write("fuzz", summary);
  // A scheduler must run the shard again in these two cases, whatever it has found so far.
  if (!is_saved) return 2;
  if (is_resumable && !result.IsFinished()) return 3;
  return summary.HasFailed() ? 1 : is_written && has_traces ? 0 : 2;
}

// A campaign of an adapter always goes on after a violation, because a library often has several bugs.
int FuzzAdapter(const Program& program, Arguments arguments, const std::vector<sim::Fault>& faults) {
  const absl::StatusOr<std::shared_ptr<sim::adapter::Adapter>> adapter = arguments.adapter.Open();
  if (!adapter.ok()) return FailUsage(std::string(adapter.status().message()));
  for (const sim::Fault fault : faults) {
    if (arguments.faults == "all" || (*adapter)->greeting().Allows(fault)) continue;
    return FailUsage(absl::StrCat("--faults: the adapter's greeting lacks the feature that '", ToString(fault),
                                  "' needs; see docs/adapters.md"));
  }
  if (const absl::Status status = sim::adapter::CheckFirstRun(**adapter); !status.ok()) {
    return FailUsage(std::string(status.message()));
  }
  Program with_adapter = WithAdapter(program, *adapter);
  with_adapter.recorder.run = sim::adapter::ConfirmingRunner(*adapter, [](const std::string& difference) {
    std::fprintf(stderr, "%sNote: %s\n", IsTerminal(stderr) ? EraseLine() : "", difference.c_str());
  });
  arguments.keep_going = true;
  return Fuzz(with_adapter, arguments, faults);
}

// Returns the lengths of campaigns without --seeds and --minutes, for the help.
std::string DefaultLengths(const Program& program) {
  const auto length = [](const sim::StackInfo& stack) {
    return stack.default_seeds > 0 ? absl::StrCat(stack.default_seeds) : "one minute";
  };
  const sim::StackInfo& usual = sim::InfoOf(program.stack);
  std::string text = length(usual);
  if (program.is_own || program.NeedsAdapter()) return text;
  for (const sim::StackInfo& stack : sim::AllStacks()) {
    if (!stack.IsSelectable() || stack.default_seeds == usual.default_seeds) continue;
    absl::StrAppend(&text, "; with --stack=", stack.name(), " ", length(stack));
  }
  return absl::StrCat(text, "; with --adapter, ", length(sim::AdapterStack()));
}

// Returns the values of --stack to which --disk-engine applies.
std::string DiskEngineStacks() {
  std::vector<std::string> options;
  for (const sim::StackInfo& stack : sim::AllStacks()) {
    if (stack.takes_disk_engine) options.push_back(absl::StrCat("--stack=", stack.name()));
  }
  return absl::StrJoin(options, " or ");
}

// The help lists the stacks that this program lacks too, because ./run starts the program that links the chosen one.
CLI::Option* AddStackOption(CLI::App& app, std::string& name) {
  std::string help = absl::StrCat("What each simulated server runs (default: ", name, "):");
  std::vector<std::string> names;
  for (const sim::StackInfo& stack : sim::AllStacks()) {
    if (!stack.IsSelectable()) continue;
    absl::StrAppend(&help, "\n", stack.name(), ": ", stack.description);
    names.emplace_back(stack.name());
  }
  return app.add_option("--stack", name, help)->check(CLI::IsMember(names));
}

}  // namespace

int RunFuzz(const Program& program, int argc, char** argv) {
  Arguments arguments;
  arguments.stack_name = ToString(program.stack);
  CLI::App app(
      "Simulates a cluster under a random failure scenario for each seed, and checks every step.\n"
      "Stops at the first violation, writes its trace and prints how to replay it. Ctrl-C stops and prints a summary.\n"
      "With --adapter, it tests another Raft library, and always goes on after a violation.\n"
      "By default, each invocation uses new seeds, and prints the command that repeats them.\n"
      "With --shard or --result, progress is saved periodically and on SIGTERM, and the same command resumes the run.\n"
      "Exit status: 0 no violation; 1 a violation; 2 invalid arguments or input; 3 interrupted and saved.",
      program.command + " fuzz");
  const std::string by_default = DefaultLengths(program);
  auto* seeds =
      app.add_option("--seeds", arguments.seeds, "Run this many seeds (default without --minutes: " + by_default + ")")
          ->check(Positive());
  auto* minutes = app.add_option("--minutes", arguments.minutes, "Run for this many minutes")->check(Positive());
  seeds->excludes(minutes);
  app.add_option("--nodes", arguments.nodes, "The cluster size, 1 to 7 (default: random for each seed)")
      ->check(CLI::Range(1, 7));
  app.add_option("--jobs", arguments.jobs, "The number of parallel runs (default: one per usable CPU)")
      ->check(CLI::Range(1, 1024));
  app.add_option("--faults", arguments.faults,
                 "The faults to inject: a comma-separated list, all, or none (default: all)");
  if (program.NeedsAdapter()) {
    arguments.adapter.AddOptions(app, /*can_waive=*/true);
  } else if (!program.is_own) {
    auto* stack = AddStackOption(app, arguments.stack_name);
    app.add_flag("--disk-engine", arguments.disk_engine,
                 "With " + DiskEngineStacks() +
                     ": some servers use the disk engine in every run (default: in a third of the runs)");
    arguments.adapter.AddOptions(app, /*can_waive=*/true)->excludes(stack);
  }
  app.add_flag("--list-faults", arguments.list_faults, "List the faults with their descriptions");
  app.add_option("--start-seed", arguments.start_seed,
                 "The first seed (default: random, and printed; with --shard, 1)");
  app.add_flag("--keep-going", arguments.keep_going,
               "Do not stop at a violation; report each violated property with its smallest trace");
  app.add_flag("--save", arguments.saves_passes,
               absl::StrCat("If all seeds pass, write their traces; needs --seeds, at most ", kSavedSeedsMax))
      ->needs(seeds);
  app.add_option("--shard", arguments.shard,
                 "Run only shard I of N, counting from 0, and write a result file for `merge`")
      ->type_name("I/N");
  app.add_option("--result", arguments.result,
                 "Save the result in this file, and resume from it (default with --shard: shard-I-of-N.result in --output)");
  app.add_option("--checkpoint-seconds", arguments.checkpoint_seconds, "Save the result file at this interval")
      ->check(Positive())
      ->capture_default_str();
  app.add_option("--output", arguments.output, "The directory for traces and the result file (default: the current directory)");
  arguments.reports.AddOptions(app);
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  if (!arguments.adapter.command.empty()) arguments.stack_name = sim::AdapterStack().name();
  arguments.stack = *sim::StackNamed(arguments.stack_name);
  const sim::StackInfo& stack = sim::InfoOf(arguments.stack);
  if (arguments.disk_engine && !stack.takes_disk_engine) {
    return FailUsage("--disk-engine: it applies only to " + DiskEngineStacks() + "; other stacks draw their engines");
  }
  if (arguments.saves_passes && arguments.seeds > kSavedSeedsMax) {
    return FailUsage(absl::StrCat("--save: a trace can take megabytes; use --seeds=", kSavedSeedsMax, " or fewer"));
  }
  if (arguments.list_faults) {
    ListFaults(arguments.stack);
    return 0;
  }
  if (program.NeedsAdapter() && arguments.adapter.command.empty()) {
    return FailUsage("give --adapter=COMMAND (docs/adapters.md); the program `lockstep` simulates Lockstep itself");
  }
  if (!program.is_own && stack.IsSelectable() && std::ranges::count(program.linked, stack.id) == 0) {
    return FailUsage(absl::StrCat("--stack=", stack.name(), ": this program lacks that stack; use `lockstep fuzz`"));
  }
  const absl::StatusOr<std::vector<sim::Fault>> faults = ParseFaults(arguments.faults, arguments.stack);
  if (!faults.ok()) return FailUsage(std::string(faults.status().message()));
  absl::Status status = ParseShard(arguments);
  if (status.ok()) status = PrepareFolder(arguments.output);
  if (status.ok()) status = arguments.reports.CheckPaths();
  if (!status.ok()) return FailUsage(std::string(status.message()));
  if (arguments.seeds == 0 && arguments.minutes == 0) {
    arguments.seeds = stack.default_seeds;
    if (arguments.seeds == 0) arguments.minutes = 1;
  }
  if (arguments.jobs == 0) arguments.jobs = CpusAllowed();
  return stack.needs_adapter ? FuzzAdapter(program, arguments, *faults) : Fuzz(program, arguments, *faults);
}

}  // namespace lockstep::cli
