// These functions inspect a member from outside its process. Two of them find leaks, which do no visible harm within a
// run, but stop a real member in the end.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_

#include <optional>
#include <string>

#include "server/sim/member/host.h"

namespace lockstep::sim::member {

// Returns a line of the member's metrics that shows a call, watch, connection or buffer of a client, or an empty string
// if there is none. Requires: host.is_listening().
std::string FindClientResource(const Host& host);

// Returns true if the member is several snapshots behind. Requires: host.is_listening().
bool LacksSnapshots(const Host& host);

// Returns the member's whole state, or nothing if the member finds damage in its files, and exits.
std::optional<std::string> ImageOf(const Host& host);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_IDLE_CHECKS_H_
