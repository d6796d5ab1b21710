#include "server/sim/member/clients/auth_clients.h"

#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

using kvsm::Error;
using server::RpcStatus;

constexpr Method kRevokePermission{"/etcdserverpb.Auth/RoleRevokePermission", "/v3/auth/role/revoke"};
constexpr Method kAuthEnable{"/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable"};
constexpr Method kMemberList{"/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list"};
constexpr Method kWatch{"/etcdserverpb.Watch/Watch", "/v3/watch", Method::Kind::kFirstOfStream};

constexpr const char* kSecret = "secret";
constexpr int64_t kProbeMicros = 150'000;

// Sends a grant until it succeeds, or until a new cluster exists, which may not have inherited its user or role.
template <typename Response, typename Request>
void SendGrant(const Context& context, Procedure& procedure, const Method& method, const Request& grant) {
  const size_t clusters = context.clusters.size();
  procedure.RetryOnMember(method.json_path,
                          [&context, &procedure, method, grant, clusters](const Host& host, Procedure::Done done) {
                            if (context.clusters.size() != clusters) return done(true);
                            procedure.Call<Response>(host, method, grant, Error::kNone, std::move(done));
                          });
}

}  // namespace

void AuthClients::Change() {
  if (!procedure_.is_idle() || stage_ == Stage::kRevoked) return;
  context_.world.Inject(Fault::kAuthChange, FaultPhase::kOnce, kNoNode);
  if (stage_ == Stage::kOpen) return Enable();
  stage_ = Stage::kRevoked;
  etcdserverpb::AuthRoleRevokePermissionRequest revoke;
  revoke.set_role(kGuest);
  revoke.set_key(kSecret);
  procedure_.Send<etcdserverpb::AuthRoleRevokePermissionResponse>(kRevokePermission, revoke,
                                                                  Error::kPermissionNotGranted);
  procedure_.Do([this] { context_.Reach(Goal::kPermissionRevoked); });
}

void AuthClients::Enable() {
  stage_ = Stage::kEnabled;
  const size_t clusters = context_.clusters.size();
  for (const char* name : {kRoot, kWriter, kGuest}) AddUser(name);
  Grant(kWriter, kRegistersBegin, kRegistersEnd);
  Grant(kGuest, kSecret, "");
  procedure_.Do([this, clusters] {
    // If a restore or --force-new-cluster has created a new cluster meanwhile, it may have inherited only some of the
    // users and permissions above. The next call of Change then starts over.
    if (context_.clusters.size() != clusters) {
      stage_ = Stage::kOpen;
      return;
    }
    procedure_.Retry("authentication is enabled", [this, clusters](std::function<void(bool)> done) {
      if (context_.clusters.size() != clusters) return done(true);
      const Host* host = fleet_.PickListeningMember();
      if (host == nullptr) return done(false);
      api_.Call<etcdserverpb::AuthEnableResponse>(
          *host, kRoot, kAuthEnable, etcdserverpb::AuthEnableRequest(),
          [done = std::move(done)](const RpcStatus& status, const auto&) { done(status.ok()); });
    });
    for (Host* host : fleet_.Select([](const Host&) { return true; })) host->OnStart([this, host] { Probe(*host); });
    ProbeRegularly();
  });
}

void AuthClients::AddUser(const std::string& name) {
  etcdserverpb::AuthUserAddRequest user;
  user.set_name(name);
  user.set_password(name);
  procedure_.Send<etcdserverpb::AuthUserAddResponse>(kUserAdd, user, Error::kUserAlreadyExist);
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(name);
  procedure_.Send<etcdserverpb::AuthRoleAddResponse>(kRoleAdd, role, Error::kRoleAlreadyExist);
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(name);
  grant.set_role(name);
  SendGrant<etcdserverpb::AuthUserGrantRoleResponse>(context_, procedure_, kUserGrantRole, grant);
}

void AuthClients::Grant(const std::string& role, const std::string& begin, const std::string& end) {
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name(role);
  grant.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
  grant.mutable_perm()->set_key(begin);
  grant.mutable_perm()->set_range_end(end);
  SendGrant<etcdserverpb::AuthRoleGrantPermissionResponse>(context_, procedure_, kGrantPermission, grant);
}

void AuthClients::ProbeRegularly() {
  if (is_stopped_) return;
  context_.tasks.RunAfter(kProbeMicros, [this] { ProbeRegularly(); });
  if (const Host* host = fleet_.Pick([](const Host& any) { return any.is_listening(); })) Probe(*host);
}

void AuthClients::Probe(const Host& host) {
  if (is_stopped_ || !host.is_listening()) return;
  const uint64_t kind = context_.world.choices.Below(4);
  const std::string user = kind == 0 ? kGuest : kAnonymous;
  const std::pair<uint32_t, std::string> subject(host.number(), user);
  const uint64_t generation = host.generation();
  const bool must_refuse = refused_in_[subject] == generation;
  if (must_refuse && !host.is_ready()) context_.Reach(Goal::kProbeDuringReplay);
  const auto judge = [this, &host, subject, generation, must_refuse](const char* what, const RpcStatus& status) {
    if (host.generation() != generation) return;
    const bool is_anonymous = subject.second.empty();
    if (Is(status, is_anonymous ? Error::kUserEmpty : Error::kPermissionDenied)) refused_in_[subject] = generation;
    if (!status.ok() || !must_refuse) return;
    context_.world.Fail(
        "AuthStateMonotonic", {host.number(), 0},
        absl::StrCat("the member has served a ", what, is_anonymous ? " without a user" : " of the guest",
                     ", although it had refused such a client before"));
  };

  if (kind <= 1) {
    etcdserverpb::RangeRequest range;
    range.set_key(kSecret);
    range.set_serializable(true);
    api_.Call<etcdserverpb::RangeResponse>(host, user, kRange, range,
                                           [judge](const RpcStatus& status, const auto&) { judge("range", status); });
  } else if (kind == 2) {
    api_.Call<etcdserverpb::MemberListResponse>(
        host, user, kMemberList, etcdserverpb::MemberListRequest(),
        [judge](const RpcStatus& status, const auto&) { judge("member list", status); });
  } else {
    etcdserverpb::WatchRequest watch;
    watch.mutable_create_request()->set_key(kSecret);
    api_.Call<etcdserverpb::WatchResponse>(host, user, kWatch, watch,
                                           [judge](const RpcStatus& status, const auto& responses) {
                                             if (status.ok() && !responses.empty() && !responses.front().canceled())
                                               judge("watch", status);
                                           });
  }
}

}  // namespace lockstep::sim::member
