#include "server/kv/administration.h"

#include <utility>

#include "kvsm/api/auth.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "server/kv/invoke.h"

namespace lockstep::kv::internal {
namespace {

static_assert(static_cast<int>(Alarm::Type::kCorrupt) == etcdserverpb::CORRUPT);
static_assert(static_cast<int>(Access::kReadWrite) == authpb::Permission::READWRITE);

std::vector<std::string> NamesOf(const google::protobuf::RepeatedPtrField<std::string>& names) {
  return {names.begin(), names.end()};
}

}  // namespace

// ---- Maintenance.

void ReadStatus(Caller& caller, int64_t deadline, Done<MemberStatus> done) {
  const auto decode = [](const etcdserverpb::StatusResponse& response) {
    return MemberStatus{.member_id = response.header().member_id(),
                        .cluster_id = response.header().cluster_id(),
                        .leader_id = response.leader(),
                        .term = response.raftterm(),
                        .commit_index = response.raftindex(),
                        .applied_index = response.raftappliedindex(),
                        .revision = response.header().revision(),
                        .stored_bytes = response.dbsize(),
                        .used_bytes = response.dbsizeinuse(),
                        .is_learner = response.islearner(),
                        .version = response.version()};
  };
  Invoke<etcdserverpb::StatusResponse>(
      caller, {"/etcdserverpb.Maintenance/Status", Method::Effect::kRead, /*needs_leader=*/false},
      etcdserverpb::StatusRequest(), deadline, std::move(done), decode);
}

void TransferLeadership(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done) {
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(id);
  InvokeForEffect(caller, {"/etcdserverpb.Maintenance/MoveLeader", Method::Effect::kRepeatable}, request, deadline,
                  std::move(done));
}

void ListAlarms(Caller& caller, int64_t deadline, Done<std::vector<Alarm>> done) {
  const auto decode = [](const etcdserverpb::AlarmResponse& response) {
    std::vector<Alarm> alarms;
    for (const auto& alarm : response.alarms()) {
      alarms.push_back({alarm.memberid(), static_cast<Alarm::Type>(alarm.alarm())});
    }
    return alarms;
  };
  Invoke<etcdserverpb::AlarmResponse>(caller, {"/etcdserverpb.Maintenance/Alarm", Method::Effect::kRead},
                                      etcdserverpb::AlarmRequest(), deadline, std::move(done), decode);
}

void DisarmAlarm(Caller& caller, Alarm alarm, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AlarmRequest request;
  request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_memberid(alarm.member_id);
  request.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
  InvokeForEffect(caller, {"/etcdserverpb.Maintenance/Alarm", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void Defragment(Caller& caller, int64_t deadline, Done<Empty> done) {
  InvokeForEffect(caller, {"/etcdserverpb.Maintenance/Defragment", Method::Effect::kWrite, /*needs_leader=*/false},
                  etcdserverpb::DefragmentRequest(), deadline, std::move(done));
}

// ---- Users and roles.

void SetAuthEnabled(Caller& caller, bool enabled, int64_t deadline, Done<Empty> done) {
  // Both requests are empty messages.
  InvokeForEffect(
      caller, {enabled ? "/etcdserverpb.Auth/AuthEnable" : "/etcdserverpb.Auth/AuthDisable", Method::Effect::kWrite},
      etcdserverpb::AuthEnableRequest(), deadline, std::move(done));
}

void ListUsers(Caller& caller, int64_t deadline, Done<std::vector<std::string>> done) {
  const auto decode = [](const etcdserverpb::AuthUserListResponse& response) { return NamesOf(response.users()); };
  Invoke<etcdserverpb::AuthUserListResponse>(caller, {"/etcdserverpb.Auth/UserList", Method::Effect::kRead},
                                             etcdserverpb::AuthUserListRequest(), deadline, std::move(done), decode);
}

void AddUser(Caller& caller, const std::string& user, const std::string& password, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(user);
  request.set_password(password);
  request.mutable_options()->set_no_password(password.empty());
  InvokeForEffect(caller, {"/etcdserverpb.Auth/UserAdd", Method::Effect::kWrite}, request, deadline, std::move(done));
}

void ChangePassword(Caller& caller, const std::string& user, const std::string& password, int64_t deadline,
                    Done<Empty> done) {
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name(user);
  request.set_password(password);
  caller.ExpectPassword(user, password);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/UserChangePassword", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void DeleteUser(Caller& caller, const std::string& user, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthUserDeleteRequest request;
  request.set_name(user);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/UserDelete", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void RolesOf(Caller& caller, const std::string& user, int64_t deadline, Done<std::vector<std::string>> done) {
  etcdserverpb::AuthUserGetRequest request;
  request.set_name(user);
  const auto decode = [](const etcdserverpb::AuthUserGetResponse& response) { return NamesOf(response.roles()); };
  Invoke<etcdserverpb::AuthUserGetResponse>(caller, {"/etcdserverpb.Auth/UserGet", Method::Effect::kRead}, request,
                                            deadline, std::move(done), decode);
}

void GrantRole(Caller& caller, const std::string& user, const std::string& role, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthUserGrantRoleRequest request;
  request.set_user(user);
  request.set_role(role);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/UserGrantRole", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void RevokeRole(Caller& caller, const std::string& user, const std::string& role, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthUserRevokeRoleRequest request;
  request.set_name(user);
  request.set_role(role);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/UserRevokeRole", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void ListRoles(Caller& caller, int64_t deadline, Done<std::vector<std::string>> done) {
  const auto decode = [](const etcdserverpb::AuthRoleListResponse& response) { return NamesOf(response.roles()); };
  Invoke<etcdserverpb::AuthRoleListResponse>(caller, {"/etcdserverpb.Auth/RoleList", Method::Effect::kRead},
                                             etcdserverpb::AuthRoleListRequest(), deadline, std::move(done), decode);
}

void AddRole(Caller& caller, const std::string& role, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthRoleAddRequest request;
  request.set_name(role);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/RoleAdd", Method::Effect::kWrite}, request, deadline, std::move(done));
}

void DeleteRole(Caller& caller, const std::string& role, int64_t deadline, Done<Empty> done) {
  etcdserverpb::AuthRoleDeleteRequest request;
  request.set_role(role);
  InvokeForEffect(caller, {"/etcdserverpb.Auth/RoleDelete", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void PermissionsOf(Caller& caller, const std::string& role, int64_t deadline, Done<std::vector<Permission>> done) {
  etcdserverpb::AuthRoleGetRequest request;
  request.set_role(role);
  const auto decode = [](const etcdserverpb::AuthRoleGetResponse& response) {
    std::vector<Permission> permissions;
    for (const auto& granted : response.perm()) {
      permissions.push_back(
          {KeyRange::OfFields(granted.key(), granted.range_end()), static_cast<Access>(granted.permtype())});
    }
    return permissions;
  };
  Invoke<etcdserverpb::AuthRoleGetResponse>(caller, {"/etcdserverpb.Auth/RoleGet", Method::Effect::kRead}, request,
                                            deadline, std::move(done), decode);
}

void GrantPermission(Caller& caller, const std::string& role, const KeyRange& keys, Access access, int64_t deadline,
                     Done<Empty> done) {
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(role);
  request.mutable_perm()->set_key(keys.key());
  request.mutable_perm()->set_range_end(keys.range_end());
  request.mutable_perm()->set_permtype(static_cast<authpb::Permission::Type>(access));
  InvokeForEffect(caller, {"/etcdserverpb.Auth/RoleGrantPermission", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

void RevokePermission(Caller& caller, const std::string& role, const KeyRange& keys, int64_t deadline,
                      Done<Empty> done) {
  etcdserverpb::AuthRoleRevokePermissionRequest request;
  request.set_role(role);
  request.set_key(keys.key());
  request.set_range_end(keys.range_end());
  InvokeForEffect(caller, {"/etcdserverpb.Auth/RoleRevokePermission", Method::Effect::kWrite}, request, deadline,
                  std::move(done));
}

}  // namespace lockstep::kv::internal
