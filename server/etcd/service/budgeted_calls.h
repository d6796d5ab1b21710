// This file puts the ResponseBudget between every service and its calls, so that no service can bypass it.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_

#include "server/etcd/service/options.h"
#include "server/etcd/service/response_budget.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

// Returns a method that runs `method` with calls whose messages count against `budget` until the client has read them.
// The transport's flow control accounts for a stream's messages of up to 4 MiB instead. A unary call fails if its
// response exceeds the budget's limit, and is more than an echo of the largest request. `budget` outlives the services.
RpcMethod WithBudgetedCalls(RpcMethod method, ResponseBudget& budget, const ServiceOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_
