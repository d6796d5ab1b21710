// These checks find what a member leaks. A leak does no visible harm within a run, but stops a real member in the end.
#ifndef LOCKSTEP_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_
#define LOCKSTEP_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_

#include <string>

#include "sim/member/host.h"

namespace lockstep::sim::member {

// Returns a line of the member's metrics that shows a call, watch, connection or buffer of a client, or an empty string
// if there is none. Requires: host.is_listening().
std::string FindClientResource(const Host& host);

// Returns true if the member is several snapshots behind. Requires: host.is_listening().
bool LacksSnapshots(const Host& host);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_
