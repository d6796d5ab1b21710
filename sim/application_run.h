// These are the conventions by which campaigns and the shrinker talk to a run of an application (extras/programs).
#ifndef LOCKSTEP_SIM_APPLICATION_RUN_H_
#define LOCKSTEP_SIM_APPLICATION_RUN_H_

#include <cstdint>
#include <string_view>

#include "sim/choices.h"

namespace lockstep::sim {

// A run whose Scenario::steps_max is 0 only logs the name of each Sometimes in this lane. Other runs count them in
// Counters::service, in the same order, after the calls that have succeeded.
inline constexpr std::string_view kSometimesLane = "Sometimes";

// Such a run also logs a line in this lane if the application has disabled random faults.
inline constexpr std::string_view kScriptLane = "DisableRandomFaults";

// It logs the name of each fault that the deployment rules out in this lane.
inline constexpr std::string_view kImpossibleFaultsLane = "ImpossibleFaults";

// It logs a line in this lane if the simulator runs servers of its own, whose number is Scenario::servers.
inline constexpr std::string_view kOwnServersLane = "OwnServers";

// Each process without a member makes one draw in a stream of this kind. If that is 0, which only a shrinker brings
// about, the process starts when the faults end.
inline constexpr StreamKind kPresenceStream = StreamKind::kOperator;

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_APPLICATION_RUN_H_
