#include "server/etcd/service/auth_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/cluster_version.h"
#include "server/etcd/service/jwt.h"
#include "server/etcd/service/passwords.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using kvsm::Error;
using kvsm::proto::ChangeAuth;

// No password matches this hash. An empty hash would turn the user into one that can never have a password.
constexpr char kLockedHash[] = "!";
constexpr size_t kNameBytesMax = 1000;    // A command carries its user's name.
constexpr size_t kRoleBytesMax = 32'768;  // In a backup, a role's name is a key of bbolt, which allows no more.

const RpcStatus kLongRole = {RpcCode::kInvalidArgument, "lockstep: a role's name has at most 32768 bytes"};
const RpcStatus kNoEntropy = {RpcCode::kUnimplemented, "lockstep: this store has no source of randomness for users"};
const RpcStatus kBadPassword = {RpcCode::kInvalidArgument,
                                "lockstep: a password has at most 72 bytes, none of them zero"};
const RpcStatus kBadHash = {RpcCode::kInvalidArgument,
                            "lockstep: hashedPassword must be a bcrypt hash in base64; or send the password itself"};
const RpcStatus kBadPermissionType = {RpcCode::kInvalidArgument,
                                      "lockstep: the permission type must be READ, WRITE or READWRITE"};
// The text and the code are etcd's.
const RpcStatus kNoPasswordUser = {RpcCode::kUnknown,
                                   "auth: authentication failed, password was given for no password user"};
const RpcStatus kLongName = {RpcCode::kInvalidArgument, "lockstep: a user's name has at most 1000 bytes"};
const RpcStatus kNoPrivateKey = {RpcCode::kFailedPrecondition,
                                 "lockstep: this member has no private key to sign tokens with: ask another one"};

}  // namespace

void AuthService::Register(ServiceMethods& methods) {
  const auto add = [&](const char* name, void (AuthService::*method)(std::string_view, Call)) {
    methods.Add(
        std::string("/etcdserverpb.Auth/") + name,
        ServiceUnary([this, method](std::string_view bytes, Call call) { (this->*method)(bytes, std::move(call)); }));
  };
  add("Authenticate", &AuthService::Authenticate);
  add("AuthStatus", &AuthService::Status);
  add("UserAdd", &AuthService::AddUser);
  add("UserChangePassword", &AuthService::ChangePassword);
  add("RoleGrantPermission", &AuthService::GrantPermission);
  add("UserGet", &AuthService::GetUser);
  add("UserList", &AuthService::ListUsers);
  add("RoleGet", &AuthService::GetRole);
  add("RoleList", &AuthService::ListRoles);
  // Requests that are commands as they are.
  const auto pass = [&]<typename Request>(const char* name, Request* (ChangeAuth::*part)()) {
    methods.Add(std::string("/etcdserverpb.Auth/") + name,
                ServiceUnary([this, part](std::string_view bytes, Call call) {
                  ChangeAuth change;
                  if (ParseRequest(bytes, *(change.*part)(), *call)) Change(change, call);
                }));
  };
  pass("AuthEnable", &ChangeAuth::mutable_enable);
  pass("AuthDisable", &ChangeAuth::mutable_disable);
  pass("UserDelete", &ChangeAuth::mutable_delete_user);
  pass("UserGrantRole", &ChangeAuth::mutable_grant_role);
  pass("UserRevokeRole", &ChangeAuth::mutable_revoke_role);
  pass("RoleAdd", &ChangeAuth::mutable_add_role);
  pass("RoleDelete", &ChangeAuth::mutable_delete_role);
  pass("RoleRevokePermission", &ChangeAuth::mutable_revoke_permission);
}

void AuthService::Change(const ChangeAuth& change, const Call& call) {
  if (change.add_role().name().size() > kRoleBytesMax) return call->Finish(kLongRole);
  const bool adds =
      change.has_add_user() || change.has_add_role() || change.has_grant_role() || change.has_grant_permission();
  if (adds && !context_.quota.AdmitsMetadata(call, change.ByteSizeLong())) return;
  versions_.Require(kvsm::kClusterVersionAuth, call, [this, call, body = change.SerializeAsString()] {
    context_.submitter.SubmitFor(call, context_.access.Of(*call), CommandKind::kChangeAuth, body,
                                 [this, call](const RpcStatus& status, const kvsm::Reply& reply) {
                                   if (!status.ok()) return call->Finish(status);
                                   call->Reply(reply.revision);
                                 });
  });
}

// ---- Permissions.

void AuthService::GrantPermission(std::string_view bytes, Call call) {
  ChangeAuth change;
  etcdserverpb::AuthRoleGrantPermissionRequest& request = *change.mutable_grant_permission();
  if (!ParseRequest(bytes, request, *call)) return;
  if (!request.has_perm()) return Refuse(*call, Error::kPermissionNotGiven);
  const authpb::Permission& permission = request.perm();
  const kvsm::KeyRange range = kvsm::KeyRange::Of(permission.key(), permission.range_end());
  if (range.begin.empty() || !range.Contains(range.begin)) return Refuse(*call, Error::kInvalidAuthMgmt);
  if (!authpb::Permission::Type_IsValid(permission.permtype())) return call->Finish(kBadPermissionType);
  Change(change, call);
}

void AuthService::RevokeInvalidPermissions() {
  if (!context_.leads() || revoke_.is_set()) return;
  revoke_.Set(0, [this] {
    if (!context_.duties.has_begun()) return;
    for (const auto& [name, role] : context_.keys().auth().roles()) {
      for (const authpb::Permission& permission : role.keypermission()) {
        if (authpb::Permission::Type_IsValid(permission.permtype())) continue;
        ChangeAuth change;
        change.mutable_revoke_permission()->set_role(name);
        change.mutable_revoke_permission()->set_key(permission.key());
        change.mutable_revoke_permission()->set_range_end(permission.range_end());
        // Applying this command calls this function again, for the next such permission.
        return context_.submitter.Submit(kvsm::Asker::Member(), CommandKind::kChangeAuth, change.SerializeAsString(),
                                         [](const RpcStatus&, const kvsm::Reply&) {});
      }
    }
  });
}

// ---- Passwords.

void AuthService::QueuePasswordJob(const Call& call, std::function<void()> work, std::function<void()> done) {
  if (context_.options.aside == nullptr) {
    work();
    context_.scheduler.RunAfter(0, std::move(done));
    return;
  }
  call->OnExecute();
  AdmitCall(
      password_queue_, context_.options, call, /*bytes=*/0,
      [this, call, work = std::move(work), done = std::move(done)](const runtime::AdmissionQueue::Turn& turn) mutable {
        password_jobs_.push_back({call, std::move(work), std::move(done), turn});
        StartPasswordJob();
      });
}

void AuthService::StartPasswordJob() {
  while (!is_hashing_ && !password_jobs_.empty()) {
    PasswordJob job = std::move(password_jobs_.front());
    password_jobs_.pop_front();
    if (job.call->ended()) continue;
    is_hashing_ = true;
    context_.options.aside(std::move(job.work), [this, call = job.call, done = std::move(job.done), turn = job.turn] {
      is_hashing_ = false;
      turn->Finish(/*is_delivered=*/!call->ended());
      if (!call->ended()) done();
      StartPasswordJob();
    });
  }
}

void AuthService::Hash(const std::string& password, const std::string& encoded_hash, const Call& call,
                       std::function<void(const std::string& hash)> then) {
  if (password.empty() && !encoded_hash.empty()) {
    std::string hash;
    if (!absl::Base64Unescape(encoded_hash, &hash) || !IsBcryptHash(hash)) return call->Finish(kBadHash);
    return then(hash);
  }
  if (context_.options.entropy == nullptr) return call->Finish(kNoEntropy);
  if (!CanBeHashed(password)) return call->Finish(kBadPassword);
  const Salt salt = {context_.options.entropy->Draw(), context_.options.entropy->Draw()};
  const auto hash = std::make_shared<std::string>();
  QueuePasswordJob(
      call, [hash, password, salt, cost = context_.options.bcrypt_cost] { *hash = HashPassword(password, cost, salt); },
      [hash, call, then = std::move(then)] {
        if (hash->empty()) return call->Finish({RpcCode::kInternal, "lockstep: this system's libcrypt has no bcrypt"});
        then(*hash);
      });
}

void AuthService::AddUser(std::string_view bytes, Call call) {
  ChangeAuth change;
  etcdserverpb::AuthUserAddRequest& request = *change.mutable_add_user();
  if (!ParseRequest(bytes, request, *call)) return;
  const std::string password = std::exchange(*request.mutable_password(), {});
  const std::string encoded_hash = std::exchange(*request.mutable_hashedpassword(), {});
  if (request.name().empty()) return Refuse(*call, Error::kUserEmpty);
  if (request.name().size() > kNameBytesMax) return call->Finish(kLongName);
  if (request.options().no_password()) return Change(change, call);
  Hash(password, encoded_hash, call, [this, call, change](const std::string& hash) mutable {
    change.mutable_add_user()->set_hashedpassword(hash);
    Change(change, call);
  });
}

void AuthService::ChangePassword(std::string_view bytes, Call call) {
  ChangeAuth change;
  etcdserverpb::AuthUserChangePasswordRequest& request = *change.mutable_change_password();
  if (!ParseRequest(bytes, request, *call)) return;
  const std::string password = std::exchange(*request.mutable_password(), {});
  if (password.empty() && request.hashedpassword().empty()) {
    // As in etcd, no password logs in until the next change.
    request.set_hashedpassword(kLockedHash);
    return Change(change, call);
  }
  Hash(password, request.hashedpassword(), call, [this, call, change](const std::string& hash) mutable {
    change.mutable_change_password()->set_hashedpassword(hash);
    Change(change, call);
  });
}

void AuthService::Authenticate(std::string_view bytes, Call call) {
  auto request = std::make_shared<etcdserverpb::AuthenticateRequest>();
  if (!ParseRequest(bytes, *request, *call)) return;
  context_.WhenFresh(call, [this, request, call] {
    const kvsm::Auth& auth = context_.keys().auth();
    if (!auth.enabled()) return Refuse(*call, Error::kAuthNotEnabled);
    if (context_.options.entropy == nullptr) return call->Finish(kNoEntropy);
    const auto user = auth.users().find(request->name());
    if (user == auth.users().end()) return Refuse(*call, Error::kAuthFailed);
    const std::string& hash = user->second.password_hash();
    if (hash.empty()) return call->Finish(kNoPasswordUser);
    const auto matches = std::make_shared<bool>(false);
    QueuePasswordJob(
        call, [request, hash, matches] { *matches = IsPassword(request->password(), hash); },
        [this, request, call, matches, since = auth.revision()] {
          if (!*matches) return Refuse(*call, Error::kAuthFailed);
          GiveToken(request->name(), since, call);
        });
  });
}

// The machine refuses it if the password has changed meanwhile.
void AuthService::GiveToken(const std::string& user, uint64_t since, const Call& call) {
  if (const auto& jwt = context_.options.jwt; jwt != nullptr) {
    if (!jwt->can_sign()) return call->Finish(kNoPrivateKey);
    etcdserverpb::AuthenticateResponse response;
    response.set_token(jwt->Sign({user, since, context_.options.cluster_id}, context_.clock.ReadWallMillis() / 1000));
    return call->Reply(context_.keys().revision(), response);
  }
  runtime::Entropy& entropy = *context_.options.entropy;
  const uint64_t low = entropy.Draw();
  const uint64_t high = entropy.Draw();
  const std::string token = absl::StrCat(absl::Hex(high, absl::kZeroPad16), absl::Hex(low, absl::kZeroPad16));
  ChangeAuth change;
  kvsm::proto::AuthToken& given = *change.mutable_add_token();
  given.set_hash(Access::HashOf(token));
  given.set_user(user);
  given.set_ttl_millis(Access::StoredTtlMillis(context_.options.token_ttl_millis));
  given.set_since(since);
  context_.submitter.Submit(context_.access.Own(), CommandKind::kChangeAuth, change.SerializeAsString(),
                            [this, call, token](const RpcStatus& status, const kvsm::Reply& reply) {
                              if (!status.ok()) return call->Finish(status);
                              context_.access.OnGiven(Access::HashOf(token));
                              etcdserverpb::AuthenticateResponse response;
                              response.set_token(token);
                              call->Reply(reply.revision, response);
                            });
}

// ---- Questions.

void AuthService::Answer(const Call& call, std::function<void(const kvsm::Auth& auth, Draft& draft)> answer) {
  context_.WhenFresh(call, [this, call, answer = std::move(answer)] {
    ReplyWith(context_, call, [this, answer](Draft& draft) { answer(context_.keys().auth(), draft); });
  });
}

void AuthService::Status(std::string_view, Call call) {
  Answer(call, [](const kvsm::Auth& auth, Draft& draft) {
    etcdserverpb::AuthStatusResponse response;
    response.set_enabled(auth.enabled());
    response.set_authrevision(auth.revision());
    draft.Append(response);
  });
}

void AuthService::GetUser(std::string_view bytes, Call call) {
  etcdserverpb::AuthUserGetRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  Answer(call, [this, call, name = request.name()](const kvsm::Auth& auth, Draft& draft) {
    const kvsm::Asker asker = context_.access.Of(*call);
    const Error denied = auth.IsRoot(asker);
    if (denied != Error::kNone && asker.user != name) return Refuse(*call, denied);
    const auto user = auth.users().find(name);
    if (user == auth.users().end()) return Refuse(*call, Error::kUserNotFound);
    for (const std::string& role : user->second.roles()) {
      draft.AppendField(etcdserverpb::AuthUserGetResponse::kRolesFieldNumber, role);
    }
  });
}

void AuthService::GetRole(std::string_view bytes, Call call) {
  etcdserverpb::AuthRoleGetRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  Answer(call, [this, call, name = request.role()](const kvsm::Auth& auth, Draft& draft) {
    const kvsm::Asker asker = context_.access.Of(*call);
    const auto user = auth.users().find(asker.user);
    const bool has_it =
        user != auth.users().end() &&
        std::find(user->second.roles().begin(), user->second.roles().end(), name) != user->second.roles().end();
    const Error denied = auth.IsRoot(asker);
    if (denied != Error::kNone && !has_it) return Refuse(*call, denied);
    const auto role = auth.roles().find(name);
    if (role == auth.roles().end()) return Refuse(*call, Error::kRoleNotFound);
    constexpr int kPermission = etcdserverpb::AuthRoleGetResponse::kPermFieldNumber;
    if (name == kvsm::kRoot) {
      // Whatever it was given, it may do anything.
      authpb::Permission all;
      all.set_permtype(authpb::Permission::READWRITE);
      all.set_range_end(std::string(1, '\0'));
      return draft.AppendField(kPermission, all);
    }
    for (const auto& permission : role->second.keypermission()) draft.AppendField(kPermission, permission);
  });
}

void AuthService::ListUsers(std::string_view, Call call) {
  Answer(call, [](const kvsm::Auth& auth, Draft& draft) {
    constexpr int kUser = etcdserverpb::AuthUserListResponse::kUsersFieldNumber;
    for (const auto& [name, user] : auth.users()) draft.AppendField(kUser, name);
  });
}

void AuthService::ListRoles(std::string_view, Call call) {
  Answer(call, [](const kvsm::Auth& auth, Draft& draft) {
    constexpr int kRole = etcdserverpb::AuthRoleListResponse::kRolesFieldNumber;
    for (const auto& [name, role] : auth.roles()) draft.AppendField(kRole, name);
  });
}

}  // namespace lockstep::server
