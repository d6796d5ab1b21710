// Runs the simulator on a range of seeds, and prints each step of the Raft core for the trace checker that is extracted
// from the Coq proof. tools/prove.sh calls this program.
//
//     seed_steps STACK FIRST_SEED COUNT
//
// The simulator's own checks of properties, refinement, linearizability and liveness are off, so that a planted bug is
// caught by the proof's checker alone. The stack `sessions` is SessionMachine alone; see session_steps.h.
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "sim/choices.h"
#include "sim/faults.h"
#include "sim/run.h"
#include "sim/swarm.h"
#include "tests/raft/proof/session_steps.h"
#include "tests/raft/proof/step_writer.h"

int main(int argc, char** argv) {
  namespace sim = lockstep::sim;
  const std::optional<sim::Stack> stack = argc == 4 ? sim::StackNamed(argv[1]) : std::nullopt;
  const bool is_known = stack.has_value() || (argc == 4 && std::string_view(argv[1]) == "sessions");
  uint64_t first = 0;
  uint64_t count = 0;
  if (!is_known || !absl::SimpleAtoi(argv[2], &first) || !absl::SimpleAtoi(argv[3], &count)) {
    std::fputs("usage: seed_steps core|full|service|sessions FIRST_SEED COUNT\n", stderr);
    return 2;
  }
  const sim::Checks checks = {.properties = false, .refinement = false, .history = false, .liveness = false};
  for (uint64_t done = 0; done < count; ++done) {
    const uint64_t seed = first + done;
    if (!stack.has_value()) {
      if (std::fputs(lockstep::proof::SessionSteps(seed).c_str(), stdout) == EOF) return 2;
      continue;
    }
    lockstep::proof::StepWriter writer(stdout, absl::StrCat(argv[1], " seed ", seed));
    sim::Choices choices = sim::Choices::Seeded(seed);
    const sim::Scenario scenario = sim::DrawScenario(seed, {.stack = *stack, .allows_calm = false});
    writer.FitTo(scenario);
    const sim::RunResult result = sim::Run(scenario, choices, &writer, checks);
    if (result.violation.has_value()) {
      writer.EndStopped(absl::StrCat(result.violation->property, ": ", result.violation->evidence));
    } else {
      writer.End();
    }
  }
  return 0;
}
