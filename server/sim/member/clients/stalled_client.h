// A stalled client pipelines requests on one connection, and never reads a response.
//
// MemoryNetwork has no flow control, so this client implements the Connection interface itself. The bytes that the
// member has written to it, plus the requests that the member has read and not answered, must stay within
// kClientBufferBytes.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STALLED_CLIENT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STALLED_CLIENT_H_

#include "server/sim/member/context.h"
#include "server/sim/member/host.h"

namespace lockstep::sim::member {

// Starts a stalled client, which runs in the host's process and disconnects soon after the member has stopped reading.
// Requires: host.is_listening().
void StartStalledClient(Context& context, const Host& host);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_STALLED_CLIENT_H_
