// Lockstep::kv_client is the typed client for a Lockstep or etcd key-value cluster. It needs nghttp2 and the
// dependencies of Lockstep::node.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "server/embed/client.h"
#include "server/embed/this_process.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_
