// This file lets the operator of sim/careless work on processes that host groups.
#ifndef LOCKSTEP_SIM_MULTI_SITE_H_
#define LOCKSTEP_SIM_MULTI_SITE_H_

#include "sim/world.h"

namespace lockstep::sim::multi {

RunResult SimulateCarelessOperator(World& world);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_SITE_H_
