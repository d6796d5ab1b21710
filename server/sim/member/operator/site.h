// This file lets the operator of sim/careless work on key-value servers.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_H_

#include "sim/world.h"

namespace lockstep::sim::member {

RunResult SimulateCarelessOperator(World& world);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_H_
