// Lockstep::sim runs your state machine on simulated clusters with faults, and checks every step. It needs
// Lockstep::kv.
//
// Implement a `ModelledApplication`. `Main` turns it into a simulator program, and `Fuzz` into a test. `Run` runs the
// simulation for one random seed, and `RunCampaign` runs it for many seeds.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_SIM_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_SIM_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "cli/own_program.h"
#include "sim/campaign.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_SIM_H_
