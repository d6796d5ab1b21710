// This shrinker cuts whole kinds of faults, clients, servers, spans of time and single faults out of a run of whole
// processes, in a few dozen attempts. It keeps every cut after which the run still fails, even if it then has more
// events.
#ifndef LOCKSTEP_SIM_SHRINK_COARSE_H_
#define LOCKSTEP_SIM_SHRINK_COARSE_H_

#include "sim/shrink/draws.h"
#include "sim/shrink/shrinker.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

// Returns a run that violates the same property as `failing`, which is a run of `stack`.
FailingRun ShrinkCoarsely(const FailingRun& failing, const StackInfo& stack, const ShrinkOptions& options);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SHRINK_COARSE_H_
