// Auth holds users, roles and tokens, and checks permissions by etcd's rules.
//
// All of this is replicated state. A command is checked against the state at its position in the log, so all members
// reach the same decision. Auth receives only the hashes of passwords and tokens. Nothing is checked until
// authentication is enabled.
//
// The auth revision counts changes to users and roles. It is used to detect that a user's password has changed since
// that user logged in.
#ifndef LOCKSTEP_KVSM_AUTH_H_
#define LOCKSTEP_KVSM_AUTH_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_set.h"
#include "kvsm/api/permission.pb.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/engine.h"
#include "kvsm/errors.h"
#include "kvsm/key_set.h"

namespace lockstep::kvsm {

// "root" is the name of both the role that has all permissions and the user that must exist before authentication
// is enabled.
inline constexpr std::string_view kRoot = "root";

class Auth {
 public:
  using Users = std::map<std::string, proto::AuthUser, std::less<>>;
  using Roles = std::map<std::string, authpb::Role, std::less<>>;

  bool enabled() const { return enabled_; }
  uint64_t revision() const { return revision_; }
  // Returns true if a user or a role has ever been added.
  bool was_used() const { return revision_ > 1; }
  const Users& users() const { return users_; }
  const Roles& roles() const { return roles_; }
  // Returns a counter that increases with every change that may affect the permission checks below.
  uint64_t changes() const { return changes_; }

  // ---- Permission checks. Each returns kNone if access is allowed or authentication is disabled.
  // Errors: kUserEmpty for an anonymous caller, kInvalidAuthToken if the user's password has changed since the login,
  // kPermissionDenied.
  Error MayRead(const Asker& asker, const KeyRange& range) const;
  Error MayWrite(const Asker& asker, const KeyRange& range) const;
  Error MayReadAll(const Asker& asker, const absl::btree_set<std::string>& keys) const;
  Error MayWriteAll(const Asker& asker, const absl::btree_set<std::string>& keys) const;
  // Checks that the caller (`asker`) is an authenticated user.
  Error IsUser(const Asker& asker) const;
  // Checks that the caller has the role "root". Besides the errors of MayRead, the result can be kUserNotFound.
  Error IsRoot(const Asker& asker) const;

  // Returns the token with this hash, or null if it is unknown or has been removed.
  const proto::AuthToken* FindToken(std::string_view hash) const;

  // ---- Methods that the state machine (Machine) calls when it applies commands.
  // Applies a change to users, roles or tokens. Returns the same errors as etcd.
  Error Change(const Asker& asker, const proto::ChangeAuth& change, int64_t log_millis);
  bool HasExpired(int64_t log_millis) const;
  // Removes at most `tokens_max` expired tokens.
  void Expire(int64_t log_millis, size_t tokens_max);
  enum class Tokens : uint8_t { kInclude, kOmit };
  void Save(proto::SnapshotHead& head, Tokens tokens = Tokens::kInclude) const;
  // Returns all tokens, by hash.
  const std::map<std::string, proto::AuthToken, std::less<>>& tokens() const { return tokens_; }
  // Returns the hashes of the tokens that were added, extended or removed since the last call.
  std::set<std::string> TakeChangedTokens() { return std::exchange(changed_tokens_, {}); }
  void Restore(const proto::SnapshotHead& head);

 private:
  struct Rights {
    bool is_root = false;
    KeySet reads;
    KeySet writes;
  };
  // Returns the caller's permissions. On failure, sets `error` and returns null.
  const Rights* Find(const Asker& asker, Error& error) const;
  template <typename Keys, typename Contains>
  Error May(const Asker& asker, KeySet Rights::*set, const Keys& keys, Contains contains) const;

  Error Enable();
  Error Disable();
  Error AddUser(const etcdserverpb::AuthUserAddRequest& request);
  Error DeleteUser(const std::string& name);
  Error ChangePassword(const etcdserverpb::AuthUserChangePasswordRequest& request);
  Error GrantRole(const etcdserverpb::AuthUserGrantRoleRequest& request);
  Error RevokeRole(const etcdserverpb::AuthUserRevokeRoleRequest& request);
  Error AddRole(const std::string& name);
  Error DeleteRole(const std::string& name);
  Error GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request);
  Error RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& request);
  Error AddToken(const proto::AuthToken& token, int64_t log_millis);
  void KeepTokens(const proto::KeepTokens& kept, int64_t log_millis);
  void InsertToken(const proto::AuthToken& token);
  void EndTokens(const std::string& user);
  // Records a change to users or roles, and returns kNone.
  Error Changed();

  bool enabled_ = false;
  uint64_t revision_ = 1;
  uint64_t changes_ = 0;
  Users users_;
  Roles roles_;
  std::map<std::string, proto::AuthToken, std::less<>> tokens_;  // Maps each token's hash to the token.
  std::set<std::pair<int64_t, std::string>> by_deadline_;
  std::set<std::string> changed_tokens_;
  // Caches the permissions of each user. Entries are computed on demand.
  mutable std::map<std::string, Rights, std::less<>> rights_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_AUTH_H_
