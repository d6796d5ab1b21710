// Lockstep::client lets other processes send requests to the nodes of Lockstep::node. Both have the same dependencies.
//
// `Client` finds the leader, and ensures that a retried command takes effect once. `GroupAdmin` administers the
// groups of Lockstep::groups.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_CLIENT_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_CLIENT_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "extras/groups/client/group_admin.h"
#include "runtime/client/client.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_CLIENT_H_
