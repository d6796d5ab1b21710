#include "server/etcd/gateway/paths.h"

#include <algorithm>
#include <array>
#include <iterator>

namespace lockstep::server {
namespace {

struct Path {
  std::string_view path;
  std::string_view method;
};

// As in etcd 3.3 to 3.5.
constexpr Path kPaths[] = {
    {"/kv/range", "etcdserverpb.KV.Range"},
    {"/kv/put", "etcdserverpb.KV.Put"},
    {"/kv/deleterange", "etcdserverpb.KV.DeleteRange"},
    {"/kv/txn", "etcdserverpb.KV.Txn"},
    {"/kv/compaction", "etcdserverpb.KV.Compact"},
    {"/watch", "etcdserverpb.Watch.Watch"},
    {"/lease/grant", "etcdserverpb.Lease.LeaseGrant"},
    {"/lease/revoke", "etcdserverpb.Lease.LeaseRevoke"},
    {"/kv/lease/revoke", "etcdserverpb.Lease.LeaseRevoke"},
    {"/lease/keepalive", "etcdserverpb.Lease.LeaseKeepAlive"},
    {"/lease/timetolive", "etcdserverpb.Lease.LeaseTimeToLive"},
    {"/kv/lease/timetolive", "etcdserverpb.Lease.LeaseTimeToLive"},
    {"/lease/leases", "etcdserverpb.Lease.LeaseLeases"},
    {"/kv/lease/leases", "etcdserverpb.Lease.LeaseLeases"},
    {"/cluster/member/add", "etcdserverpb.Cluster.MemberAdd"},
    {"/cluster/member/remove", "etcdserverpb.Cluster.MemberRemove"},
    {"/cluster/member/update", "etcdserverpb.Cluster.MemberUpdate"},
    {"/cluster/member/list", "etcdserverpb.Cluster.MemberList"},
    {"/cluster/member/promote", "etcdserverpb.Cluster.MemberPromote"},
    {"/maintenance/alarm", "etcdserverpb.Maintenance.Alarm"},
    {"/maintenance/status", "etcdserverpb.Maintenance.Status"},
    {"/maintenance/defragment", "etcdserverpb.Maintenance.Defragment"},
    {"/maintenance/hash", "etcdserverpb.Maintenance.Hash"},
    {"/maintenance/hashkv", "etcdserverpb.Maintenance.HashKV"},
    {"/maintenance/downgrade", "etcdserverpb.Maintenance.Downgrade"},
    {"/maintenance/snapshot", "etcdserverpb.Maintenance.Snapshot"},
    {"/maintenance/transfer-leadership", "etcdserverpb.Maintenance.MoveLeader"},
    {"/auth/enable", "etcdserverpb.Auth.AuthEnable"},
    {"/auth/disable", "etcdserverpb.Auth.AuthDisable"},
    {"/auth/status", "etcdserverpb.Auth.AuthStatus"},
    {"/auth/authenticate", "etcdserverpb.Auth.Authenticate"},
    {"/auth/user/add", "etcdserverpb.Auth.UserAdd"},
    {"/auth/user/get", "etcdserverpb.Auth.UserGet"},
    {"/auth/user/list", "etcdserverpb.Auth.UserList"},
    {"/auth/user/delete", "etcdserverpb.Auth.UserDelete"},
    {"/auth/user/changepw", "etcdserverpb.Auth.UserChangePassword"},
    {"/auth/user/grant", "etcdserverpb.Auth.UserGrantRole"},
    {"/auth/user/revoke", "etcdserverpb.Auth.UserRevokeRole"},
    {"/auth/role/add", "etcdserverpb.Auth.RoleAdd"},
    {"/auth/role/get", "etcdserverpb.Auth.RoleGet"},
    {"/auth/role/list", "etcdserverpb.Auth.RoleList"},
    {"/auth/role/delete", "etcdserverpb.Auth.RoleDelete"},
    {"/auth/role/grant", "etcdserverpb.Auth.RoleGrantPermission"},
    {"/auth/role/revoke", "etcdserverpb.Auth.RoleRevokePermission"},
    {"/lock/lock", "v3lockpb.Lock.Lock"},
    {"/lock/unlock", "v3lockpb.Lock.Unlock"},
    {"/election/campaign", "v3electionpb.Election.Campaign"},
    {"/election/proclaim", "v3electionpb.Election.Proclaim"},
    {"/election/leader", "v3electionpb.Election.Leader"},
    {"/election/observe", "v3electionpb.Election.Observe"},
    {"/election/resign", "v3electionpb.Election.Resign"},
};

constexpr std::array<std::string_view, 3> kVersions = {"/v3", "/v3beta", "/v3alpha"};

}  // namespace

std::optional<std::string_view> WithoutVersion(std::string_view path) {
  const size_t end = path.find('/', 1);
  if (end == std::string_view::npos) return std::nullopt;
  if (std::find(kVersions.begin(), kVersions.end(), path.substr(0, end)) == kVersions.end()) return std::nullopt;
  return path.substr(end);
}

std::string_view MethodAt(std::string_view path_without_version) {
  const auto* const found = std::find_if(std::begin(kPaths), std::end(kPaths),
                                         [&](const Path& path) { return path.path == path_without_version; });
  return found == std::end(kPaths) ? "" : found->method;
}

std::string_view GatewayPathOf(std::string_view method) {
  const auto* const found = std::ranges::find(kPaths, method, &Path::method);
  return found == std::end(kPaths) ? "" : found->path;
}

}  // namespace lockstep::server
