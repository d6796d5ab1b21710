// Paths: which path of the gateway is which method.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_PATHS_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_PATHS_H_

#include <optional>
#include <string_view>

namespace lockstep::server {

// What follows the version in `path` ("/v3/kv/range": "/kv/range"); nothing if there is none that the gateway serves.
std::optional<std::string_view> WithoutVersion(std::string_view path);

// The full name of the method ("etcdserverpb.KV.Range"), or empty.
std::string_view MethodAt(std::string_view path_without_version);

// Returns the first path of the method with this full name, without the version, or an empty string.
std::string_view GatewayPathOf(std::string_view method);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_PATHS_H_
