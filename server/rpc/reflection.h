// Reflection: which services and messages there are, for tools that know nothing of them (grpc.reflection, v1 and
// v1alpha).
//
// Services are those of the methods; what their messages look like comes from the descriptors linked into the program.
#ifndef LOCKSTEP_SERVER_RPC_REFLECTION_H_
#define LOCKSTEP_SERVER_RPC_REFLECTION_H_

#include "server/rpc/rpc.h"

namespace lockstep::server {

// Adds reflection of `methods`, itself included, to it. Requires: `methods` outlives the calls.
void RegisterReflection(RpcMethods& methods);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_RPC_REFLECTION_H_
