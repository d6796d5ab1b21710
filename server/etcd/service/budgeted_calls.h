// This file puts the ResponseBudget between every service and its calls, so that no service can bypass it.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_

#include <string_view>

#include "server/etcd/service/response_budget.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

// Returns a method that runs `method`, whose name has the form "/package.Service/Method", under these rules:
//
//   - A request that takes much more memory once it is parsed reserves that memory, or is refused.
//   - A large message must have been built within `budget`. Otherwise the call fails with an internal error. For a
//     unary call, large means more than 128 KiB and two echoes of its request. For a stream, it means 4 MiB.
//   - A large message counts against `budget` until the client has read it.
//
// `budget` outlives the services.
RpcMethod WithBudgetedCalls(std::string_view name, RpcMethod method, ResponseBudget& budget);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_BUDGETED_CALLS_H_
