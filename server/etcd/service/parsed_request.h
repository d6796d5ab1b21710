// This file estimates the memory that a request takes once it is parsed, which can be 40 times its size.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_PARSED_REQUEST_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_PARSED_REQUEST_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <string_view>

#include "runtime/limits/memory_budget.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

// Sets `bytes` to the memory that must be reserved for parsing `request` as a `type`. A request with few fields needs
// none. Returns an error if the request can never fit into `memory`.
RpcStatus EstimateParsedBytes(const google::protobuf::Descriptor& type, std::string_view request,
                              const runtime::MemoryBudget& memory, size_t& bytes);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_PARSED_REQUEST_H_
