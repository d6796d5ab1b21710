#include "kvsm/auth.h"

#include <algorithm>
#include <vector>

namespace lockstep::kvsm {
namespace {

using authpb::Permission;

bool HasRole(const proto::AuthUser& user, std::string_view role) {
  return std::find(user.roles().begin(), user.roles().end(), role) != user.roles().end();
}

// Removes `role` from `user`. Returns false if the user did not have it.
bool TakeRole(proto::AuthUser& user, const std::string& role) {
  auto& roles = *user.mutable_roles();
  const auto at = std::find(roles.begin(), roles.end(), role);
  if (at == roles.end()) return false;
  roles.erase(at);
  return true;
}

}  // namespace

// ---- Permission checks.

const Auth::Rights* Auth::Find(const Asker& asker, Error& error) const {
  if (asker.kind == Asker::Kind::kNobody) {
    error = Error::kUserEmpty;
    return nullptr;
  }
  const auto found = users_.find(asker.user);
  if (found == users_.end()) {
    error = Error::kPermissionDenied;
    return nullptr;
  }
  const proto::AuthUser& user = found->second;
  if (asker.since < user.since()) {
    error = Error::kInvalidAuthToken;
    return nullptr;
  }
  const auto known = rights_.find(asker.user);
  if (known != rights_.end()) return &known->second;
  std::vector<KeyRange> reads;
  std::vector<KeyRange> writes;
  for (const std::string& name : user.roles()) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) continue;
    for (const Permission& permission : role->second.keypermission()) {
      const KeyRange range = KeyRange::Of(permission.key(), permission.range_end());
      if (permission.permtype() != Permission::WRITE) reads.push_back(range);
      if (permission.permtype() != Permission::READ) writes.push_back(range);
    }
  }
  return &rights_.emplace(asker.user, Rights{HasRole(user, kRoot), KeySet(reads), KeySet(writes)}).first->second;
}

template <typename Keys, typename Contains>
Error Auth::May(const Asker& asker, KeySet Rights::*set, const Keys& keys, Contains contains) const {
  if (!enabled_ || asker.kind == Asker::Kind::kMember) return Error::kNone;
  Error error = Error::kNone;
  const Rights* const rights = Find(asker, error);
  if (rights == nullptr) return error;
  return rights->is_root || (rights->*set.*contains)(keys) ? Error::kNone : Error::kPermissionDenied;
}

Error Auth::MayRead(const Asker& asker, const KeyRange& range) const {
  return May(asker, &Rights::reads, range, &KeySet::Contains);
}

Error Auth::MayWrite(const Asker& asker, const KeyRange& range) const {
  return May(asker, &Rights::writes, range, &KeySet::Contains);
}

Error Auth::MayReadAll(const Asker& asker, const absl::btree_set<std::string>& keys) const {
  return May(asker, &Rights::reads, keys, &KeySet::ContainsAll);
}

Error Auth::MayWriteAll(const Asker& asker, const absl::btree_set<std::string>& keys) const {
  return May(asker, &Rights::writes, keys, &KeySet::ContainsAll);
}

Error Auth::IsUser(const Asker& asker) const {
  if (!enabled_ || asker.kind == Asker::Kind::kMember) return Error::kNone;
  Error error = Error::kNone;
  Find(asker, error);
  return error;
}

Error Auth::IsRoot(const Asker& asker) const {
  if (!enabled_ || asker.kind == Asker::Kind::kMember) return Error::kNone;
  if (asker.kind == Asker::Kind::kUser && !users_.contains(asker.user)) return Error::kUserNotFound;
  Error error = Error::kNone;
  const Rights* const rights = Find(asker, error);
  if (rights == nullptr) return error;
  return rights->is_root ? Error::kNone : Error::kPermissionDenied;
}

// ---- Changes to users, roles and authentication settings.

Error Auth::Changed() {
  ++revision_;
  ++changes_;
  rights_.clear();
  return Error::kNone;
}

Error Auth::Change(const Asker& asker, const proto::ChangeAuth& change, int64_t log_millis) {
  if (const Error error = IsRoot(asker); error != Error::kNone) return error;
  switch (change.change_case()) {
    case proto::ChangeAuth::kEnable:
      return Enable();
    case proto::ChangeAuth::kDisable:
      return Disable();
    case proto::ChangeAuth::kAddUser:
      return AddUser(change.add_user());
    case proto::ChangeAuth::kDeleteUser:
      return DeleteUser(change.delete_user().name());
    case proto::ChangeAuth::kChangePassword:
      return ChangePassword(change.change_password());
    case proto::ChangeAuth::kGrantRole:
      return GrantRole(change.grant_role());
    case proto::ChangeAuth::kRevokeRole:
      return RevokeRole(change.revoke_role());
    case proto::ChangeAuth::kAddRole:
      return AddRole(change.add_role().name());
    case proto::ChangeAuth::kDeleteRole:
      return DeleteRole(change.delete_role().role());
    case proto::ChangeAuth::kGrantPermission:
      return GrantPermission(change.grant_permission());
    case proto::ChangeAuth::kRevokePermission:
      return RevokePermission(change.revoke_permission());
    case proto::ChangeAuth::kAddToken:
      return AddToken(change.add_token(), log_millis);
    case proto::ChangeAuth::kKeepTokens:
      KeepTokens(change.keep_tokens(), log_millis);
      return Error::kNone;
    case proto::ChangeAuth::CHANGE_NOT_SET:
      break;
  }
  return Error::kInvalidAuthMgmt;
}

Error Auth::Enable() {
  if (enabled_) return Error::kNone;
  const auto root = users_.find(kRoot);
  if (root == users_.end()) return Error::kRootUserNotExist;
  if (!HasRole(root->second, kRoot)) return Error::kRootRoleNotExist;
  enabled_ = true;
  ++changes_;
  return Error::kNone;
}

Error Auth::Disable() {
  if (!enabled_) return Error::kNone;
  enabled_ = false;
  for (const auto& [hash, token] : tokens_) changed_tokens_.insert(hash);
  tokens_.clear();
  by_deadline_.clear();
  return Changed();
}

Error Auth::AddUser(const etcdserverpb::AuthUserAddRequest& request) {
  if (request.name().empty()) return Error::kUserEmpty;
  if (users_.contains(request.name())) return Error::kUserAlreadyExist;
  proto::AuthUser& user = users_[request.name()];
  user.set_name(request.name());
  if (!request.options().no_password()) user.set_password_hash(request.hashedpassword());
  user.set_since(revision_ + 1);
  return Changed();
}

Error Auth::DeleteUser(const std::string& name) {
  if (enabled_ && name == kRoot) return Error::kInvalidAuthMgmt;
  if (users_.erase(name) == 0) return Error::kUserNotFound;
  EndTokens(name);
  return Changed();
}

Error Auth::ChangePassword(const etcdserverpb::AuthUserChangePasswordRequest& request) {
  const auto at = users_.find(request.name());
  if (at == users_.end()) return Error::kUserNotFound;
  // A password change has no effect on a user that was created without a password.
  if (!at->second.password_hash().empty()) at->second.set_password_hash(request.hashedpassword());
  at->second.set_since(revision_ + 1);
  EndTokens(request.name());
  return Changed();
}

Error Auth::GrantRole(const etcdserverpb::AuthUserGrantRoleRequest& request) {
  const auto at = users_.find(request.user());
  if (at == users_.end()) return Error::kUserNotFound;
  if (request.role() != kRoot && !roles_.contains(request.role())) return Error::kRoleNotFound;
  if (HasRole(at->second, request.role())) return Error::kNone;
  at->second.add_roles(request.role());
  std::sort(at->second.mutable_roles()->begin(), at->second.mutable_roles()->end());
  return Changed();
}

Error Auth::RevokeRole(const etcdserverpb::AuthUserRevokeRoleRequest& request) {
  if (enabled_ && request.name() == kRoot && request.role() == kRoot) return Error::kInvalidAuthMgmt;
  const auto at = users_.find(request.name());
  if (at == users_.end()) return Error::kUserNotFound;
  return TakeRole(at->second, request.role()) ? Changed() : Error::kRoleNotGranted;
}

Error Auth::AddRole(const std::string& name) {
  if (name.empty()) return Error::kRoleEmpty;
  if (roles_.contains(name)) return Error::kRoleAlreadyExist;
  roles_[name].set_name(name);
  return Changed();
}

Error Auth::DeleteRole(const std::string& name) {
  if (enabled_ && name == kRoot) return Error::kInvalidAuthMgmt;
  if (roles_.erase(name) == 0) return Error::kRoleNotFound;
  for (auto& [user_name, user] : users_) TakeRole(user, name);
  return Changed();
}

Error Auth::GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm()) return Error::kPermissionNotGiven;
  const auto at = roles_.find(request.name());
  if (at == roles_.end()) return Error::kRoleNotFound;
  const Permission& wanted = request.perm();
  auto& permissions = *at->second.mutable_keypermission();
  const auto same = std::find_if(permissions.begin(), permissions.end(), [&wanted](const Permission& permission) {
    return permission.key() == wanted.key() && permission.range_end() == wanted.range_end();
  });
  if (same != permissions.end()) {
    same->set_permtype(wanted.permtype());
  } else {
    *permissions.Add() = wanted;
    std::sort(permissions.begin(), permissions.end(), [](const Permission& a, const Permission& b) {
      return std::pair(a.key(), a.range_end()) < std::pair(b.key(), b.range_end());
    });
  }
  return Changed();
}

Error Auth::RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& request) {
  const auto at = roles_.find(request.role());
  if (at == roles_.end()) return Error::kRoleNotFound;
  auto& permissions = *at->second.mutable_keypermission();
  const auto found = std::find_if(permissions.begin(), permissions.end(), [&request](const Permission& permission) {
    return permission.key() == request.key() && permission.range_end() == request.range_end();
  });
  if (found == permissions.end()) return Error::kPermissionNotGranted;
  permissions.erase(found);
  return Changed();
}

// ---- Tokens.

const proto::AuthToken* Auth::FindToken(std::string_view hash) const {
  const auto found = tokens_.find(hash);
  return found == tokens_.end() ? nullptr : &found->second;
}

void Auth::InsertToken(const proto::AuthToken& token) {
  if (tokens_.emplace(token.hash(), token).second) by_deadline_.emplace(token.deadline_millis(), token.hash());
}

Error Auth::AddToken(const proto::AuthToken& token, int64_t log_millis) {
  if (!enabled_) return Error::kAuthNotEnabled;
  const auto user = users_.find(token.user());
  if (user == users_.end() || user->second.since() > token.since()) return Error::kAuthFailed;
  proto::AuthToken added = token;
  added.set_deadline_millis(log_millis + token.ttl_millis());
  InsertToken(added);
  changed_tokens_.insert(added.hash());
  return Error::kNone;
}

void Auth::KeepTokens(const proto::KeepTokens& kept, int64_t log_millis) {
  for (const std::string& hash : kept.hashes()) {
    const auto at = tokens_.find(hash);
    if (at == tokens_.end()) continue;
    proto::AuthToken& token = at->second;
    by_deadline_.erase({token.deadline_millis(), hash});
    token.set_deadline_millis(std::max(token.deadline_millis(), log_millis + token.ttl_millis()));
    by_deadline_.emplace(token.deadline_millis(), hash);
    changed_tokens_.insert(hash);
  }
}

void Auth::EndTokens(const std::string& user) {
  for (const auto& [hash, token] : tokens_) {
    if (token.user() != user) continue;
    by_deadline_.erase({token.deadline_millis(), hash});
    changed_tokens_.insert(hash);
  }
  std::erase_if(tokens_, [&](const auto& entry) { return entry.second.user() == user; });
}

bool Auth::HasExpired(int64_t log_millis) const {
  return !by_deadline_.empty() && by_deadline_.begin()->first <= log_millis;
}

void Auth::Expire(int64_t log_millis, size_t tokens_max) {
  for (size_t i = 0; i < tokens_max && HasExpired(log_millis); ++i) {
    changed_tokens_.insert(by_deadline_.begin()->second);
    tokens_.erase(by_deadline_.begin()->second);
    by_deadline_.erase(by_deadline_.begin());
  }
}

// ---- Snapshots.

void Auth::Save(proto::SnapshotHead& head, Tokens tokens) const {
  if (revision_ == 1) return;
  proto::AuthState& state = *head.mutable_auth();
  state.set_enabled(enabled_);
  state.set_revision(revision_);
  for (const auto& [name, user] : users_) *state.add_users() = user;
  for (const auto& [name, role] : roles_) *state.add_roles() = role;
  if (tokens == Tokens::kOmit) return;
  for (const auto& [hash, token] : tokens_) *state.add_tokens() = token;
}

void Auth::Restore(const proto::SnapshotHead& head) {
  ++changes_;
  if (!head.has_auth()) return;
  const proto::AuthState& state = head.auth();
  enabled_ = state.enabled();
  revision_ = state.revision();
  for (const proto::AuthUser& user : state.users()) users_.emplace(user.name(), user);
  for (const authpb::Role& role : state.roles()) roles_.emplace(role.name(), role);
  for (const proto::AuthToken& token : state.tokens()) InsertToken(token);
}

}  // namespace lockstep::kvsm
