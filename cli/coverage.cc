// The subcommand `coverage` simulates a range of seeds, and reports which operation outcomes, actions and faults
// occurred.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "cli/arguments.h"
#include "cli/campaign/report.h"
#include "cli/campaign/situations.h"
#include "cli/coverage_table.h"
#include "cli/cpus.h"
#include "cli/interrupt.h"
#include "cli/operation_counts.h"
#include "cli/program.h"
#include "cli/terminal.h"
#include "cli/verbs.h"
#include "sim/campaign.h"

namespace lockstep::cli {

int RunCoverage(const Program& program, int argc, char** argv) {
  sim::CampaignOptions options;
  options.seeds = 500;
  options.jobs = CpusAllowed();
  bool no_color = false;
  CLI::App app(
      "Counts the outcomes of client operations, and the actions, faults and node situations that the seeds reach.\n"
      "Exit status: 0 the table is complete; 1 stopped at a failing seed (see `fuzz`); 2 invalid arguments.",
      program.command + " coverage");
  app.add_option("--seeds", options.seeds, "Run this many seeds")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
  app.add_option("--start-seed", options.start_seed, "The first seed")->capture_default_str();
  app.add_option("--jobs", options.jobs, "The number of parallel runs (default: one per usable CPU)")
      ->check(CLI::Range(1, 1024));
  app.add_flag("--no-color", no_color, "Disable coloured output");
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  OperationCounts operations;
  options.stack = program.stack;
  options.faults = sim::FaultsOf(options.stack);
  options.run = operations.Counting(program.recorder.run);
  CatchInterrupts();
  const sim::CampaignResult result = sim::RunCampaign(options, Interrupted());
  std::vector<CoverageSection> sections = CoverageOf(result.times, result.seeds_with, options.faults, options.stack);
  AddSituations(SituationsOf(program.recorder.run, options.stack), result.times, result.seeds_with, sections);
  sections.insert(sections.begin(), operations.Section());
  const Palette palette = PaletteFor(UseColor(stdout, no_color));
  std::printf("%s\n%s seeds\n", CoverageTable(sections, TerminalWidth(stdout), palette).c_str(),
              WithThousands(result.seeds).c_str());
  if (!result.failure.has_value()) return 0;
  std::printf("A seed fails: %s fuzz --start-seed=%llu --seeds=1\n", program.command.c_str(),
              static_cast<unsigned long long>(result.failure->seed));
  return 1;
}

}  // namespace lockstep::cli
