#include "kvsm/model/users.h"

#include <utility>

namespace lockstep::kvsm::model {

Error Users::WantsUser(const Asker& asker) const {
  if (!enabled_ || asker.kind == Asker::Kind::kMember) return Error::kNone;
  if (asker.kind == Asker::Kind::kNobody) return Error::kUserEmpty;
  if (!users_.contains(asker.user)) return Error::kPermissionDenied;
  return asker.since < users_.at(asker.user).since ? Error::kInvalidAuthToken : Error::kNone;
}

Error Users::WantsRoot(const Asker& asker) const {
  if (!enabled_ || asker.kind == Asker::Kind::kMember) return Error::kNone;
  if (asker.kind == Asker::Kind::kUser && !users_.contains(asker.user)) return Error::kUserNotFound;
  const Error denied = WantsUser(asker);
  if (denied != Error::kNone) return denied;
  return users_.at(asker.user).roles.contains("root") ? Error::kNone : Error::kPermissionDenied;
}

// Checks that the user's permissions cover the whole range. It starts at the first key, and repeatedly moves to the end
// of a permission that covers the current position, until no permission moves it further.
Error Users::WantsKeys(const Asker& asker, bool write, const std::string& key, const std::string& end) const {
  if (WantsRoot(asker) == Error::kNone) return Error::kNone;
  const Error denied = WantsUser(asker);
  if (denied != Error::kNone) return denied;
  const std::string all(1, '\0');
  const bool is_open = end == all;
  const std::string until = end.empty() || (!is_open && end <= key) ? key + '\0' : end;
  std::string at = key;
  for (bool moved = true; moved;) {
    moved = false;
    for (const std::string& name : users_.at(asker.user).roles) {
      const auto role = roles_.find(name);
      if (role == roles_.end()) continue;
      for (const auto& [range, type] : role->second) {
        if (type == (write ? authpb::Permission::READ : authpb::Permission::WRITE)) continue;
        const std::string last = range.second.empty() ? range.first + '\0' : range.second;
        if (range.first > at) continue;
        if (range.second == all) return Error::kNone;
        if (last <= at) continue;
        at = last;
        moved = true;
        if (!is_open && at >= until) return Error::kNone;
      }
    }
  }
  return Error::kPermissionDenied;
}

Error Users::Change(const proto::ChangeAuth& request) {
  const auto user = [this](const std::string& name) { return users_.contains(name); };
  const auto role = [this](const std::string& name) { return roles_.contains(name); };
  const bool guards_root = enabled_;
  if (request.has_enable()) {
    if (enabled_) return Error::kNone;
    if (!user("root")) return Error::kRootUserNotExist;
    if (!users_["root"].roles.contains("root")) return Error::kRootRoleNotExist;
    enabled_ = true;
    return Error::kNone;
  }
  if (request.has_add_token()) {
    const auto& token = request.add_token();
    if (!enabled_) return Error::kAuthNotEnabled;
    return user(token.user()) && users_[token.user()].since <= token.since() ? Error::kNone : Error::kAuthFailed;
  }
  if (request.has_keep_tokens()) return Error::kNone;
  if (request.has_disable()) {
    if (!enabled_) return Error::kNone;
    enabled_ = false;
  } else if (request.has_add_user()) {
    const std::string& name = request.add_user().name();
    if (name.empty()) return Error::kUserEmpty;
    if (user(name)) return Error::kUserAlreadyExist;
    users_[name].since = revision_ + 1;
  } else if (request.has_delete_user()) {
    const std::string& name = request.delete_user().name();
    if (guards_root && name == "root") return Error::kInvalidAuthMgmt;
    if (users_.erase(name) == 0) return Error::kUserNotFound;
  } else if (request.has_change_password()) {
    if (!user(request.change_password().name())) return Error::kUserNotFound;
    users_[request.change_password().name()].since = revision_ + 1;
  } else if (request.has_grant_role()) {
    const auto& grant = request.grant_role();
    if (!user(grant.user())) return Error::kUserNotFound;
    if (grant.role() != "root" && !role(grant.role())) return Error::kRoleNotFound;
    if (!users_[grant.user()].roles.insert(grant.role()).second) return Error::kNone;
  } else if (request.has_revoke_role()) {
    const auto& revoke = request.revoke_role();
    if (guards_root && revoke.name() == "root" && revoke.role() == "root") return Error::kInvalidAuthMgmt;
    if (!user(revoke.name())) return Error::kUserNotFound;
    if (users_[revoke.name()].roles.erase(revoke.role()) == 0) return Error::kRoleNotGranted;
  } else if (request.has_add_role()) {
    const std::string& name = request.add_role().name();
    if (name.empty()) return Error::kRoleEmpty;
    if (!roles_.try_emplace(name).second) return Error::kRoleAlreadyExist;
  } else if (request.has_delete_role()) {
    const std::string& name = request.delete_role().role();
    if (guards_root && name == "root") return Error::kInvalidAuthMgmt;
    if (roles_.erase(name) == 0) return Error::kRoleNotFound;
    for (auto& [holder, held] : users_) held.roles.erase(name);
  } else if (request.has_grant_permission()) {
    const auto& grant = request.grant_permission();
    if (!grant.has_perm()) return Error::kPermissionNotGiven;
    if (!role(grant.name())) return Error::kRoleNotFound;
    roles_[grant.name()][{grant.perm().key(), grant.perm().range_end()}] = grant.perm().permtype();
  } else if (request.has_revoke_permission()) {
    const auto& revoke = request.revoke_permission();
    if (!role(revoke.role())) return Error::kRoleNotFound;
    if (roles_[revoke.role()].erase({revoke.key(), revoke.range_end()}) == 0) return Error::kPermissionNotGranted;
  } else {
    return Error::kInvalidAuthMgmt;
  }
  ++revision_;
  return Error::kNone;
}

}  // namespace lockstep::kvsm::model
