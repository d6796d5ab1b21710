// This file is linked into the host program and into each plugin, each time with its own copy of Lockstep.
#include <chrono>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "lockstep/kv_server.h"

// Returns true if an embedded server stores a key, and reflection works across Lockstep's .proto files.
extern "C" bool UseLockstep(const char* directory) {
  etcdserverpb::RangeResponse response;
  const auto* const field = response.GetDescriptor()->FindFieldByName("kvs");
  dynamic_cast<mvccpb::KeyValue&>(*response.GetReflection()->AddMessage(&response, field)).set_key("a");
  if (response.ShortDebugString().find("kvs { key: \"a\" }") == std::string::npos) return false;

  const auto server = lockstep::kv::Server::Start({.data_dir = directory, .default_timeout = std::chrono::minutes(1)});
  return server.ok() && (*server)->client().Put("a", "b").ok();
}
