// DrawSettings completes the options of a node that a scenario has decided (sim/settings.h).
#ifndef LOCKSTEP_SIM_FULL_NODE_SETTINGS_H_
#define LOCKSTEP_SIM_FULL_NODE_SETTINGS_H_

#include "runtime/group/group_options.h"
#include "sim/world.h"

namespace lockstep::sim {

void DrawSettings(const World& world, runtime::GroupOptions& options);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_NODE_SETTINGS_H_
