// This file finds where two runs of one seed part, in what an application's processes do.
#ifndef LOCKSTEP_SIM_FIRST_DIFFERENCE_H_
#define LOCKSTEP_SIM_FIRST_DIFFERENCE_H_

#include <cstdint>
#include <string>

#include "sim/run.h"

namespace lockstep::sim {

// Runs `seed` a few more times. Returns a description of the first activity that differs, or an empty string.
std::string FindFirstDifference(const Runner& run, const Scenario& scenario, uint64_t seed, const Checks& checks);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FIRST_DIFFERENCE_H_
