// A stalled client opens a session, sends reads as fast as the server accepts them, and never reads a response.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_STALLED_CLIENT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_STALLED_CLIENT_H_

#include <cstdint>
#include <memory>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/zookeeper/sim/context.h"

namespace lockstep::sim::zk {

// Returns the server's end of such a client's connection, which the caller passes to the listener of `server`. The
// client runs on `scheduler`, which must be that of the server's process. The run fails if the server holds more than
// its buffer budget for this client.
std::unique_ptr<runtime::Connection> StartStalledClient(Context& context, uint32_t server,
                                                        runtime::Scheduler& scheduler);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_STALLED_CLIENT_H_
