#include "cli/own_program.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cli/campaign/report.h"
#include "cli/campaign/situations.h"
#include "cli/cpus.h"
#include "cli/failure.h"
#include "cli/isolation/isolated_runner.h"
#include "cli/program.h"
#include "cli/run_verbs.h"
#include "cli/verbs.h"
#include "sim/campaign.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kInProcessFlag = "--in-process";
constexpr std::string_view kCallTimeoutFlag = "--call-timeout";
constexpr const char* kIsolationHelp =
    "Each run has its own process, so that a crash or an endless loop is reported like any other failure:\n"
    "  --call-timeout=SECONDS  A call of your code that takes longer counts as an endless loop (default: 3)\n"
    "  --in-process            Run in this process instead, for a debugger, a leak checker or coverage\n";

// Removes the flags that all subcommands share from `arguments`, and stores their values in `options`. Returns false
// if the timeout is not a positive number.
bool TakeIsolationFlags(std::vector<char*>& arguments, FuzzOptions& options) {
  std::vector<char*> rest = {arguments.front()};
  for (size_t i = 1; i < arguments.size(); ++i) {
    const std::pair<std::string, std::string> flag = absl::StrSplit(arguments[i], absl::MaxSplits('=', 1));
    if (arguments[i] == kInProcessFlag) {
      options.in_process = true;
    } else if (flag.first == kCallTimeoutFlag) {
      const bool is_separate = arguments[i] == kCallTimeoutFlag && i + 1 < arguments.size();
      double& seconds = options.call_timeout_seconds;
      if (!absl::SimpleAtod(is_separate ? arguments[++i] : flag.second, &seconds) || !(seconds > 0)) return false;
    } else {
      rest.push_back(arguments[i]);
    }
  }
  arguments = std::move(rest);
  return true;
}

Runner RunnerFor(std::string_view verb, const Runner& run, const FuzzOptions& options) {
  if (options.in_process) return run;
  // Shrinking makes workers crash thousands of times, so their output is discarded. A replay shows the state
  // machine's output as it is written.
  const cli::WorkerOutput output = verb == "shrink"   ? cli::WorkerOutput::kDiscard
                                   : verb == "replay" ? cli::WorkerOutput::kInherit
                                                      : cli::WorkerOutput::kCapture;
  return cli::Isolated(run, {{options.call_timeout_seconds, output}, /*lowers_limit_after_hang=*/verb == "shrink"});
}

// Creates the directory `wanted`, or a new one if `wanted` is empty, and returns its path. Errors are ignored here,
// because writing the trace then fails and reports them.
std::string MakeTraceDirectory(const std::string& wanted) {
  std::error_code error;
  if (!wanted.empty()) {
    std::filesystem::create_directories(wanted, error);
    return wanted;
  }
  const char* const outputs = std::getenv("TEST_UNDECLARED_OUTPUTS_DIR");
  const std::filesystem::path parent = outputs != nullptr ? outputs : std::filesystem::temp_directory_path(error);
  std::string path = parent / "lockstep-fuzz-XXXXXX";
  return mkdtemp(path.data()) != nullptr ? path : parent.string();
}

}  // namespace

int MainWith(int argc, char** argv, const Runner& run, Stack stack) {
  std::vector<char*> arguments(argv, argv + argc);
  FuzzOptions options;
  if (!TakeIsolationFlags(arguments, options)) {
    std::fprintf(stderr, "%s: --call-timeout needs a number of seconds above 0\n", argv[0]);
    return 2;
  }
  const std::string_view verb = arguments.size() > 1 ? arguments[1] : "";
  const cli::Program program = cli::OwnProgram(argv[0], RunnerFor(verb, run, options), stack);
  std::vector<cli::Verb> verbs = cli::RunVerbs(program);
  verbs.push_back({"coverage", "count the operation outcomes, actions, faults and node situations that the seeds reach",
                   [&program](int count, char** words) { return cli::RunCoverage(program, count, words); }});
  const bool wants_help = verb == "help" || std::ranges::any_of(arguments, [](std::string_view argument) {
                            return argument == "--help" || argument == "-h";
                          });
  const auto count = static_cast<int>(arguments.size());
  arguments.push_back(nullptr);
  const int status = cli::Dispatch(program.command, verbs, count, arguments.data());
  if (wants_help && status == 0) std::printf("\n%s", kIsolationHelp);
  return status;
}

FuzzResult FuzzWith(const Runner& run, const FuzzOptions& options, Stack stack) {
  if (!(options.call_timeout_seconds > 0)) return {.failure = "FuzzOptions::call_timeout_seconds must be above 0"};
  CampaignOptions campaign;
  campaign.stack = stack;
  campaign.start_seed = options.start_seed;
  campaign.seeds = options.seeds;
  campaign.jobs = options.jobs != 0 ? options.jobs : cli::CpusAllowed();
  campaign.faults = FaultsOf(stack);
  campaign.run = RunnerFor("fuzz", run, options);
  const std::atomic<bool> never = false;
  const CampaignResult result = RunCampaign(campaign, never);
  FuzzResult fuzzed{.seeds = result.seeds};
  if (!result.failure.has_value()) {
    std::vector<cli::CoverageSection> coverage = cli::CoverageOf(result.times, result.seeds_with, {}, stack);
    cli::AddSituations(cli::SituationsOf(campaign.run, stack), result.times, result.seeds_with, coverage);
    if (const std::string why = cli::WhyVacuous(coverage, result.times.operations_invoked); !why.empty())
      fuzzed.failure = "FAILED: " + why;
    return fuzzed;
  }
  const CampaignFailure& failure = *result.failure;
  const std::string program = options.program.empty() ? "PROGRAM" : options.program;
  fuzzed.failure =
      cli::RecordFailure(failure, MakeTraceDirectory(options.output), cli::OwnProgram(program, campaign.run), {});
  absl::StrAppend(&fuzzed.failure, "Again:  ", "{.start_seed = ", failure.seed, ", .seeds = 1}");
  if (!options.program.empty()) {
    absl::StrAppend(&fuzzed.failure, ", or ", ShellWord(program), " fuzz --start-seed=", failure.seed, " --seeds=1");
  }
  return fuzzed;
}

std::ostream& operator<<(std::ostream& out, const FuzzResult& result) {
  if (result.failure.empty()) return out << "no violation in " << result.seeds << " seeds";
  return out << result.failure;
}

}  // namespace lockstep::sim
