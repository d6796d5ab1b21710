// Lockstep::kv_server: the whole key-value server inside a program. It needs what Lockstep::kv_client needs, and
// RocksDB, libcrypt, Snappy and zlib.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_

static_assert(__cplusplus >= 202002L, "Lockstep needs C++20: compile with -std=c++20");

#include "lockstep/kv_client.h"
#include "server/embed/server.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_
