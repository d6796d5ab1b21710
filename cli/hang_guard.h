// An endless loop or a crash in the simulated code cannot be unwound, so it ends the program with a report of its seed.
#ifndef LOCKSTEP_CLI_HANG_GUARD_H_
#define LOCKSTEP_CLI_HANG_GUARD_H_

#include "sim/run.h"

namespace lockstep::cli {

// Returns a runner that calls `run`. If a run computes for `cpu_millis` without a random draw, the process prints the
// seed to stderr and exits with status 1. A fatal signal prints the seed too. This function takes over the process's
// SIGVTALRM.
sim::Runner GuardAgainstHangs(sim::Runner run, int cpu_millis);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_HANG_GUARD_H_
