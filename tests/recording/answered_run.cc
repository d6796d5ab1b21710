#include "tests/recording/answered_run.h"

#include <utility>

#include "sim/choices.h"
#include "sim/incident/answers.h"
#include "sim/swarm.h"
#include "tests/recording/recorded_run.h"

namespace lockstep::sim {

AnsweredRun RunWithAnswers(uint64_t seed, const std::string& directory, const Checks& checks,
                           std::function<void(traces::proto::Told& told)> plant) {
  Scenario scenario = DrawScenario(seed, {.stack = Stack::kService});
  // The linearizability check of the responses relies on the members' timestamps, so clock faults are disabled.
  for (const Fault fault : {Fault::kClockDrift, Fault::kClockJump, Fault::kSuspend}) scenario.fault_ppm[fault] = 0;
  scenario.clock_drift_ppm_max = 0;
  scenario.clock_error_max_micros = 0;
  Choices choices = Choices::Seeded(seed);
  RecordedRun recording(256 << 20);
  recording.plant = std::move(plant);
  AnsweredRun answered;
  const RunResult result = Run(scenario, choices, &recording, checks);
  if (result.violation.has_value()) answered.violation = result.violation->property + ": " + result.violation->evidence;
  const auto report =
      CheckAnswers(recording.Save(directory), {.clock_error_micros = 0}, [&](const auto& so_far, const auto& found) {
        if (answered.wrong.empty()) {
          answered.wrong =
              InWords(so_far, found.later, "") + ", " + found.words + ": " + InWords(so_far, found.earlier, "");
        }
      });
  if (!report.ok()) {
    answered.violation = std::string(report.status().message());
  } else {
    answered.totals = report->totals;
    for (const std::string& lost : report->lost) answered.violation += lost;
  }
  return answered;
}

}  // namespace lockstep::sim
