// This shrinker is for the stacks whose runs are too slow for the thousands of attempts that draws.h makes. It removes
// faults, clients, servers and periods of time, and replays the other draws by their streams (sim/stream_replay.h), so
// that most of an attempt resembles the failing run.
#ifndef LOCKSTEP_SIM_SHRINK_STREAMS_H_
#define LOCKSTEP_SIM_SHRINK_STREAMS_H_

#include "sim/shrink/draws.h"
#include "sim/shrink/shrinker.h"
#include "sim/stack_info.h"

namespace lockstep::sim {

// Returns the simplest run found that violates the same property as `failing`, which is a run of `stack`. It has at
// most as many events.
FailingRun ShrinkStreams(const FailingRun& failing, const StackInfo& stack, const ShrinkOptions& options);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SHRINK_STREAMS_H_
