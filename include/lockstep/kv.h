// Lockstep::kv provides the key-value store as the state machine of your own node. It needs Lockstep::node.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_KV_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_KV_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "lockstep/node.h"
#include "server/etcd/service/keys.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_KV_H_
