// This file declares the operations for maintenance, users and roles. server/embed/client.h documents them.
#ifndef LOCKSTEP_SERVER_KV_ADMINISTRATION_H_
#define LOCKSTEP_SERVER_KV_ADMINISTRATION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

void ReadStatus(Caller& caller, int64_t deadline, Done<MemberStatus> done);
void TransferLeadership(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done);
void ListAlarms(Caller& caller, int64_t deadline, Done<std::vector<Alarm>> done);
void DisarmAlarm(Caller& caller, Alarm alarm, int64_t deadline, Done<Empty> done);
void Defragment(Caller& caller, int64_t deadline, Done<Empty> done);

void SetAuthEnabled(Caller& caller, bool enabled, int64_t deadline, Done<Empty> done);
void ListUsers(Caller& caller, int64_t deadline, Done<std::vector<std::string>> done);
void AddUser(Caller& caller, const std::string& user, const std::string& password, int64_t deadline, Done<Empty> done);
void ChangePassword(Caller& caller, const std::string& user, const std::string& password, int64_t deadline,
                    Done<Empty> done);
void DeleteUser(Caller& caller, const std::string& user, int64_t deadline, Done<Empty> done);
void RolesOf(Caller& caller, const std::string& user, int64_t deadline, Done<std::vector<std::string>> done);
void GrantRole(Caller& caller, const std::string& user, const std::string& role, int64_t deadline, Done<Empty> done);
void RevokeRole(Caller& caller, const std::string& user, const std::string& role, int64_t deadline, Done<Empty> done);
void ListRoles(Caller& caller, int64_t deadline, Done<std::vector<std::string>> done);
void AddRole(Caller& caller, const std::string& role, int64_t deadline, Done<Empty> done);
void DeleteRole(Caller& caller, const std::string& role, int64_t deadline, Done<Empty> done);
void PermissionsOf(Caller& caller, const std::string& role, int64_t deadline, Done<std::vector<Permission>> done);
void GrantPermission(Caller& caller, const std::string& role, const KeyRange& keys, Access access, int64_t deadline,
                     Done<Empty> done);
void RevokePermission(Caller& caller, const std::string& role, const KeyRange& keys, int64_t deadline,
                      Done<Empty> done);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_ADMINISTRATION_H_
