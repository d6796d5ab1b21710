// A watcher is a client that watches the workload's keys in one cluster for a while, and checks the events.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WATCHER_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WATCHER_H_

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/host.h"

namespace lockstep::sim::member {

// Starts one watch at `host`. The arguments must stay valid until the simulation ends.
void StartWatch(Context& context, Api& api, const Host& host);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WATCHER_H_
