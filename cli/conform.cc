// The verb `conform` tells the author of an adapter what it gets wrong.
#include <cstdio>
#include <filesystem>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/adapter_arguments.h"
#include "cli/arguments.h"
#include "cli/campaign/report.h"
#include "cli/verbs.h"
#include "extras/adapters/conformance.h"

namespace lockstep::cli {
namespace {

using sim::adapter::ConformanceResult;

void PrintConformance(const ConformanceResult& result) {
  static constexpr const char* kOutcomes[] = {"ok", "suspect", "FAILED"};
  std::printf("%-8s %s\n", kOutcomes[static_cast<size_t>(result.outcome)], result.check.c_str());
  if (result.outcome != ConformanceResult::Outcome::kPassed) {
    const std::string problem(absl::StripTrailingAsciiWhitespace(result.problem));
    std::printf("         %s\n", absl::StrReplaceAll(problem, {{"\n", "\n         "}}).c_str());
  }
  std::fflush(stdout);
}

// Writes `run` as the trace with the given number, counted from 1, and prints the command that shows it.
void SaveConformanceRun(Program program, sim::adapter::Adapter& adapter, const sim::adapter::KeptRun& run,
                        std::filesystem::path path, int number) {
  if (number > 1) path.replace_filename(absl::StrCat(path.stem().string(), "-", number, path.extension().string()));
  program.recorder.run = [&](const sim::Scenario&, sim::Choices& choices, sim::Observer* observer, const sim::Checks&) {
    return sim::adapter::PlayBack(adapter, run, choices, observer);
  };
  const auto saved = sim::RecordRun(run.scenario, sim::Choices::Seeded(run.scenario.seed), program.recorder, path);
  if (saved.ok()) {
    std::printf("         This prints every line of that run: %s replay -v %s%s\n", program.command.c_str(),
                ShellWord(path.string()).c_str(), AdapterOption(program).c_str());
  } else {
    std::printf("         No trace: %s\n", std::string(saved.status().message()).c_str());
  }
  std::fflush(stdout);
}

}  // namespace

int RunConform(const Program& program, int argc, char** argv) {
  AdapterArguments arguments;
  std::string trace = "conform.trace";
  CLI::App app(
      "Checks in a few short runs that an adapter follows the protocol (docs/adapters.md), and stops at the first\n"
      "mistake. A check is `suspect` if it shows a violation that may be the library's own, or a run that differs.\n"
      "Exit status: 0 the adapter conforms; 1 it does not; 2 invalid arguments.",
      program.command + " conform");
  arguments.AddOptions(app, /*can_waive=*/true)->required();
  app.add_option("--output", trace, "The trace of the first suspect or failed check; later ones get a number")
      ->capture_default_str();
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  const absl::StatusOr<std::shared_ptr<sim::adapter::Adapter>> adapter = arguments.Open();
  if (!adapter.ok() && absl::IsInvalidArgument(adapter.status())) {
    std::fprintf(stderr, "conform: %s\n", std::string(adapter.status().message()).c_str());
    return 2;
  }
  if (!adapter.ok()) {
    PrintConformance({"greeting", ConformanceResult::Outcome::kFailed, std::string(adapter.status().message())});
    return 1;
  }
  const Program with_adapter = WithAdapter(program, *adapter);
  PrintConformance({"greeting: " + (*adapter)->greeting().line});
  int traces = 0;
  bool is_suspect = false;
  const bool conforms = sim::adapter::CheckConformance(**adapter, [&](const ConformanceResult& result) {
    is_suspect = is_suspect || result.outcome == ConformanceResult::Outcome::kSuspect;
    PrintConformance(result);
    if (result.outcome == ConformanceResult::Outcome::kPassed || !result.run.has_value()) return;
    SaveConformanceRun(with_adapter, **adapter, *result.run, trace, ++traces);
  });
  if (!conforms) return 1;
  std::printf("\nThe adapter follows the protocol.%s\nNext: %s fuzz%s\n",
              is_suspect ? " The cause of a suspect check may be in the library or in the adapter." : "",
              program.command.c_str(), AdapterOption(with_adapter).c_str());
  return 0;
}

}  // namespace lockstep::cli
