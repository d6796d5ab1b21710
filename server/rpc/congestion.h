// A transport tells a service through RpcCall::unsent_bytes that a connection is congested.
#ifndef LOCKSTEP_SERVER_RPC_CONGESTION_H_
#define LOCKSTEP_SERVER_RPC_CONGESTION_H_

#include <cstddef>

#include "server/rpc/rpc.h"

namespace lockstep::runtime {

// What RpcCall::unsent_bytes adds for an open call whose connection has no room for more responses. It exceeds every
// service's threshold, so services pause until RpcStream::OnProgress.
inline constexpr size_t kCongestedBytes = size_t{1} << 30;

// Returns the unsent bytes of `call` without that addition. The result wraps around at kCongestedBytes.
inline size_t OwnUnsentBytes(const RpcCall& call) { return call.unsent_bytes() % kCongestedBytes; }

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_RPC_CONGESTION_H_
