// AuthClients enable authentication, revoke a permission, and probe the members with requests that must be refused.
//
// Authentication is never disabled and the permission is never granted again. So once a member has refused a probe, it
// must refuse all later ones, also while it replays its log after a restart. The probes are serializable, so that the
// member answers them from its own state.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_AUTH_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_AUTH_CLIENTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/sim/member/operator/procedure.h"

namespace lockstep::sim::member {

inline constexpr Method kUserAdd{"/etcdserverpb.Auth/UserAdd", "/v3/auth/user/add"};
inline constexpr Method kRoleAdd{"/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add"};
inline constexpr Method kUserGrantRole{"/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant"};
inline constexpr Method kGrantPermission{"/etcdserverpb.Auth/RoleGrantPermission", "/v3/auth/role/grant"};

class AuthClients {
 public:
  // The arguments outlive this object.
  AuthClients(Context& context, Fleet& fleet, Api& api)
      : context_(context), fleet_(fleet), api_(api), procedure_(context, fleet, api) {}

  // The first call enables authentication, and a later call revokes the guest user's permission.
  void Change();
  // Stops sending the unauthorized requests that test whether the members enforce authentication.
  void Stop() { is_stopped_ = true; }

 private:
  enum class Stage : uint8_t { kOpen, kEnabled, kRevoked };

  void Enable();
  void AddUser(const std::string& name);
  void Grant(const std::string& role, const std::string& begin, const std::string& end);
  void ProbeRegularly();
  void Probe(const Host& host);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  Procedure procedure_;
  Stage stage_ = Stage::kOpen;
  bool is_stopped_ = false;
  // Maps a server number and a user name to the server's Host::generation() at the time when it refused that user.
  std::map<std::pair<uint32_t, std::string>, uint64_t> refused_in_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_AUTH_CLIENTS_H_
