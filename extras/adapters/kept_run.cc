#include "extras/adapters/kept_run.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/adapters/findings.h"
#include "extras/adapters/repeatable.h"

namespace lockstep::sim::adapter {

KeptRun RunAndKeep(Adapter& adapter, const Scenario& scenario, Choices& choices, RunSettings settings) {
  KeptRun run{scenario, settings.checks};
  settings.transcript = &run.transcript;
  run.result = RunOnAdapter(adapter, scenario, choices, settings);
  return run;
}

RunResult PlayBack(Adapter& adapter, const KeptRun& run, Choices& choices, Observer* observer) {
  RunResult result = RunOnAdapter(adapter, run.scenario, choices,
                                  {.observer = observer, .checks = run.checks, .played = &run.transcript});
  // Only the kept violation has the standard error of the process, and the result of the repetition.
  if (result.digest == run.result.digest) result.violation = run.result.violation;
  return result;
}

std::optional<Violation> CheckRepetition(Adapter& adapter, KeptRun& run, NewProcesses new_processes) {
  Choices choices = Choices::Seeded(run.scenario.seed);
  // A seed has one result, so the repetition of a failure ends where it differs, before it can find another.
  const bool has_failed = run.result.violation.has_value();
  KeptRun again = RunAndKeep(
      adapter, run.scenario, choices,
      {.checks = run.checks, .new_processes = new_processes, .expected = has_failed ? &run.transcript : nullptr});
  std::optional<Violation> difference = run.transcript.FirstDifference(again.transcript);
  if (!difference.has_value()) return std::nullopt;
  absl::StrAppend(&difference->evidence, "\n", PortablePropertyNamed("Determinism")->meaning);
  if (!has_failed && again.result.violation.has_value()) run = std::move(again);
  if (run.result.violation.has_value()) {
    absl::StrAppend(&run.result.violation->evidence, "\n", kNotRepeatable, " ", difference->evidence);
  }
  return difference;
}

}  // namespace lockstep::sim::adapter
