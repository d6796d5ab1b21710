// Random faults seldom strike within a procedure that is rare itself, such as a restore or a snapshot's installation.
// So a campaign repeats some of the runs that reach one, with each RareFault at each of its file operations. A
// repetition has the same seed, and is the same run until its fault strikes.
#ifndef LOCKSTEP_SIM_RARE_MOMENTS_H_
#define LOCKSTEP_SIM_RARE_MOMENTS_H_

#include <cstdint>
#include <vector>

#include "sim/run.h"
#include "sim/scenario.h"

namespace lockstep::sim {

// Traces store these numbers.
enum class RareFault : uint8_t { kPowerLoss = 0, kIoError = 1, kFullDisk = 2 };
inline constexpr uint32_t kRareFaults = 3;

// Returns the repetitions for the rare procedures of one process in the run of `scenario` that gave `result`.
std::vector<Scenario> RepetitionsOf(const Scenario& scenario, const RunResult& result);

// Returns true if a campaign makes the `count` repetitions of `seed`. The more there are, the fewer seeds are chosen,
// so that a run with a rare procedure costs at most a quarter of a repetition on average. A run of many `steps` is
// chosen less often still, because a short one reaches the same procedures.
bool IsRepeated(uint64_t seed, uint64_t count, uint64_t steps);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RARE_MOMENTS_H_
