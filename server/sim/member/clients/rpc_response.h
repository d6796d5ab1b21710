// Decodes the messages and the status of a call from its HTTP response.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_RPC_RESPONSE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_RPC_RESPONSE_H_

#include <optional>
#include <string>
#include <vector>

#include "server/rpc/rpc.h"
#include "server/sim/member/clients/http_exchange.h"

namespace lockstep::sim::member {

struct RpcResponse {
  std::vector<std::string> messages;
  std::optional<server::RpcStatus> status;  // The status is empty until the call has ended.
};

// Decodes a gRPC response. The resulting messages are serialized protocol buffers.
RpcResponse DecodeGrpcResponse(const HttpResult& result);
// Decodes a response of the JSON gateway. `streams` is true if the method has a stream of responses.
RpcResponse DecodeGatewayResponse(const HttpResult& result, bool streams);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_RPC_RESPONSE_H_
