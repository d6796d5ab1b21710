// This file draws the scenarios that have a calm world, a steady load and a few disturbances (disturbances.h).
#ifndef LOCKSTEP_SIM_CALM_SCENARIO_H_
#define LOCKSTEP_SIM_CALM_SCENARIO_H_

#include "sim/scenario.h"
#include "sim/swarm.h"

namespace lockstep::sim {

// Restores the defaults of the options that could hold a modest load back.
void UseDefaultLimits(Scenario& scenario);

// Turns the scenarios of some seeds into calm ones, and leaves the others as they are.
void MaybeMakeCalm(const SwarmOptions& options, Scenario& scenario);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_CALM_SCENARIO_H_
