// Runs seeds of the multi-group simulation without the rest of `lockstep`, which takes much longer to build.
//
//     seeds FIRST COUNT    prints each violation, and then how many runs have reached each coverage goal
//     seeds SEED           prints the log of one run
//
// The exit status is 0 without a violation, 1 with one, and 2 for wrong arguments.
#include <cinttypes>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "extras/groups/sim/goals.h"
#include "extras/groups/sim/simulation.h"
#include "sim/observer.h"
#include "sim/swarm.h"

namespace lockstep::sim::multi {
namespace {

class LogPrinter final : public Observer {
 public:
  void OnLog(int64_t micros, NodeId node, std::string_view text) override {
    std::printf("%9" PRId64 " %u %s\n", micros, node.number, std::string(text).c_str());
  }
  void OnFault(const FaultEvent& event) override {
    OnLog(event.time_micros, event.node, std::string("fault: ") + ToString(event.fault));
  }
  void OnHealed(int64_t micros) override { OnLog(micros, kNoNode, "healed"); }
};

int RunSeeds(uint64_t first, uint64_t count, Observer* observer) {
  std::vector<uint64_t> reached(kGoalNames.size());
  uint64_t failures = 0;
  uint64_t steps = 0;
  for (uint64_t seed = first; seed - first < count; ++seed) {
    Choices choices = Choices::Seeded(seed);
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMulti});
    const RunResult result = Simulate(scenario, choices, observer);
    steps += result.steps;
    for (size_t goal = 0; goal < reached.size(); ++goal) reached[goal] += result.counters.service[goal] != 0 ? 1 : 0;
    if (!result.violation.has_value()) continue;
    ++failures;
    const Violation& violation = *result.violation;
    std::printf("seed %" PRIu64 ": %s at %s, %" PRId64 " us: %s\n", seed, violation.property.c_str(),
                ToString(violation.node).c_str(), violation.time_micros, violation.evidence.c_str());
    std::fflush(stdout);
  }
  for (size_t goal = 0; observer == nullptr && goal < reached.size(); ++goal) {
    std::printf("%8" PRIu64 " %s\n", reached[goal], kGoalNames[goal]);
  }
  std::printf("%" PRIu64 " seeds, %" PRIu64 " steps, %" PRIu64 " violations\n", count, steps, failures);
  return failures == 0 ? 0 : 1;
}

}  // namespace
}  // namespace lockstep::sim::multi

int main(int argc, char** argv) {
  uint64_t first = 0;
  uint64_t count = 1;
  if (argc < 2 || argc > 3 || !absl::SimpleAtoi(argv[1], &first) || (argc == 3 && !absl::SimpleAtoi(argv[2], &count))) {
    std::fprintf(stderr, "usage: seeds FIRST COUNT, or seeds SEED\n");
    return 2;
  }
  lockstep::sim::multi::LogPrinter printer;
  return lockstep::sim::multi::RunSeeds(first, count, argc == 2 ? &printer : nullptr);
}
