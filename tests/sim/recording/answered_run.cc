#include "tests/sim/recording/answered_run.h"

#include <utility>

#include "sim/choices.h"
#include "sim/incident/answers.h"
#include "sim/swarm.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {

AnsweredRun RunWithAnswers(uint64_t seed, const std::string& directory, const Checks& checks,
                           std::function<void(traces::proto::Told& told)> plant) {
  Scenario scenario = DrawScenario(seed, {.stack = Stack::kService, .allows_calm = false});
  Choices choices = Choices::Seeded(seed);
  RecordedRun recording(256 << 20);
  recording.plant = std::move(plant);
  Choices draws = Choices::Seeded(~seed);
  for (uint32_t number = 1; number <= scenario.servers; ++number)
    recording.SetClocks(number, WrongClocks::Draw(draws, 0, scenario.safety_micros));
  AnsweredRun answered;
  const RunResult result = Run(scenario, choices, &recording, checks);
  if (result.violation.has_value()) answered.violation = result.violation->property + ": " + result.violation->evidence;
  const auto report = CheckAnswers(recording.Save(directory), std::nullopt, [&](const auto& so_far, const auto& found) {
    if (answered.wrong.empty()) {
      answered.wrong =
          InWords(so_far, found.later, "") + ", " + found.words + ": " + InWords(so_far, found.earlier, "");
    }
  });
  if (!report.ok()) {
    answered.violation = std::string(report.status().message());
  } else {
    answered.totals = report->totals;
    if (report->is_damaged) answered.violation += report->lost.front();
  }
  return answered;
}

}  // namespace lockstep::sim
