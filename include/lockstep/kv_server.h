// Lockstep::kv_server embeds the whole key-value server in a program. It needs RocksDB, libcrypt, Snappy, zlib and the
// dependencies of Lockstep::kv_client.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "lockstep/kv_client.h"
#include "server/embed/server.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_KV_SERVER_H_
