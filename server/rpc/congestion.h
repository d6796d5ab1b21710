// A transport tells a service through RpcCall::unsent_bytes that a connection is congested.
#ifndef LOCKSTEP_SERVER_RPC_CONGESTION_H_
#define LOCKSTEP_SERVER_RPC_CONGESTION_H_

#include <cstddef>

namespace lockstep::server {

// What RpcCall::unsent_bytes adds for an open call whose connection has no room for more responses. It exceeds every
// service's threshold, so services pause until RpcStream::OnProgress.
inline constexpr size_t kCongestedBytes = size_t{1} << 30;

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_RPC_CONGESTION_H_
