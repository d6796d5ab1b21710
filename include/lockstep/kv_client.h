// Lockstep::kv_client: the typed client of a key-value cluster of Lockstep or etcd. It needs what Lockstep::node needs,
// and nghttp2.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_

static_assert(__cplusplus >= 202002L, "Lockstep needs C++20: compile with -std=c++20");

#include "server/embed/client.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_KV_CLIENT_H_
