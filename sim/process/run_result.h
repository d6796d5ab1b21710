// This file produces the RunResult for simulations that have their own main loop, such as server/sim/member.
#ifndef LOCKSTEP_SIM_PROCESS_RUN_RESULT_H_
#define LOCKSTEP_SIM_PROCESS_RUN_RESULT_H_

#include <functional>

#include "sim/run.h"
#include "sim/world.h"

namespace lockstep::sim {

// Calls `run`, and reports a failed assertion or an exception in it as a violation. Sets `world.over` afterwards.
RunResult RunToResult(World& world, const std::function<HistoryVerdict()>& run);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_RUN_RESULT_H_
