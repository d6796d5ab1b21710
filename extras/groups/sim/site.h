// This file lets the operator of sim/careless work on processes that host groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_H_

#include "sim/world.h"

namespace lockstep::sim::multi {

RunResult SimulateCarelessOperator(World& world);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_H_
