// These functions act as faulty clients. They send malformed requests, and floods whose responses are never read.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BAD_REQUESTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BAD_REQUESTS_H_

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/host.h"

namespace lockstep::sim::member {

// The arguments of these functions must outlive the run.

// Sends one request that `host` must refuse.
void SendMalformedRequest(Context& context, Api& api, const Host& host);
// Sends many requests on HTTP/2 connections, and grants no flow-control window for their responses. The member's
// client buffers must stay within their budget.
void SendUnreadRequests(Context& context, Api& api, const Host& host);

// Opens many connections whose requests never end, so that the member must evict some, and checks its buffers.
void SendUnfinishedRequests(Context& context, Api& api, const Host& host);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_BAD_REQUESTS_H_
