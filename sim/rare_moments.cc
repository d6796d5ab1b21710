#include "sim/rare_moments.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "sim/choices.h"

namespace lockstep::sim {

std::vector<Scenario> RepetitionsOf(const Scenario& scenario, const RunResult& result) {
  if (result.rare_operations.empty()) return {};
  const auto chosen = static_cast<std::ptrdiff_t>(scenario.seed % result.rare_operations.size());
  const auto [process, operations] = *std::next(result.rare_operations.begin(), chosen);
  std::vector<Scenario> repetitions(operations * kRareFaults, scenario);
  for (size_t i = 0; i < repetitions.size(); ++i) {
    repetitions[i].rare_process = process;
    repetitions[i].rare_operation = i / kRareFaults;
    repetitions[i].rare_fault = i % kRareFaults;
  }
  return repetitions;
}

bool IsRepeated(uint64_t seed, uint64_t count, uint64_t steps) {
  // The offset keeps this draw independent of the run's own first draw.
  constexpr uint64_t kSeedOffset = uint64_t{1} << 62;
  constexpr uint64_t kMeanStepsMax = 1000;
  const uint64_t odds = count * std::max<uint64_t>(4, steps / kMeanStepsMax);
  return odds != 0 && Choices::Seeded(seed + kSeedOffset).Below(odds) == 0;
}

}  // namespace lockstep::sim
