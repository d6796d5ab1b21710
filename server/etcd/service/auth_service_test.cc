// Tests authentication and authorization through the services of three nodes.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/api/watch.pb.h"
#include "server/etcd/service/jwt.h"
#include "server/etcd/service/passwords.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using authpb::Permission;

constexpr char kOk[] = "";
constexpr char kNobody[] = "etcdserver: user name is empty";
constexpr char kDenied[] = "etcdserver: permission denied";
constexpr char kBadToken[] = "etcdserver: invalid auth token";

class AuthServiceTest : public testing::Test {
 protected:
  // Creates the user "root" with password "r", and the user "ann" with password "a", who may read and write [k, l) and
  // read "m".
  void SetUp() override {
    cluster.options.token_ttl_millis = 10'000;
    cluster.options.certificates_name_users = true;
    cluster.StartAll();
    leader = cluster.cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    follower = cluster.Other(leader);
    for (const std::string name : {"root", "ann"}) {
      etcdserverpb::AuthUserAddRequest add;
      add.set_name(name);
      add.set_password(name.substr(0, 1));
      EXPECT_EQ(Ask<etcdserverpb::AuthUserAddResponse>("Auth/UserAdd", add), kOk);
    }
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name("keys");
    EXPECT_EQ(Ask<etcdserverpb::AuthRoleAddResponse>("Auth/RoleAdd", role), kOk);
    Permit(Permission::READWRITE, "k", "l");
    Permit(Permission::READ, "m", "");
    for (const auto& [user, granted] : {std::pair("root", "root"), std::pair("ann", "keys")}) {
      etcdserverpb::AuthUserGrantRoleRequest grant;
      grant.set_user(user);
      grant.set_role(granted);
      EXPECT_EQ(Ask<etcdserverpb::AuthUserGrantRoleResponse>("Auth/UserGrantRole", grant), kOk);
    }
  }
  void Permit(Permission::Type type, const std::string& key, const std::string& end) {
    etcdserverpb::AuthRoleGrantPermissionRequest grant;
    grant.set_name("keys");
    grant.mutable_perm()->set_permtype(type);
    grant.mutable_perm()->set_key(key);
    grant.mutable_perm()->set_range_end(end);
    EXPECT_EQ(Ask<etcdserverpb::AuthRoleGrantPermissionResponse>("Auth/RoleGrantPermission", grant), kOk);
  }
  // Enables authentication, and waits until every node has applied the change.
  void Enable() {
    EXPECT_EQ(Ask<etcdserverpb::AuthEnableResponse>("Auth/AuthEnable", etcdserverpb::AuthEnableRequest()), kOk);
    cluster.clock().Advance(1'000'000);
  }
  // Logs in, so that later calls are made on behalf of the user `name`.
  std::string LogIn(const std::string& name, const std::string& password) {
    cluster.metadata = {};
    etcdserverpb::AuthenticateRequest request;
    request.set_name(name);
    request.set_password(password);
    etcdserverpb::AuthenticateResponse response;
    const RpcStatus status = cluster.Call(node(), "/etcdserverpb.Auth/Authenticate", request, &response);
    cluster.metadata.token = response.token();
    return status.text;
  }
  // Calls a method of etcdserverpb and returns its outcome.
  template <typename Response, typename Request>
  std::string Ask(const std::string& method, const Request& request, Response* response = nullptr) {
    Response unused;
    return cluster.Call(node(), "/etcdserverpb." + method, request, response == nullptr ? &unused : response).text;
  }
  std::string Get(const std::string& key, const std::string& end = "") {
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    range.set_range_end(end);
    return Ask<etcdserverpb::RangeResponse>("KV/Range", range);
  }
  std::string Put(const std::string& key, int64_t lease = 0) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_lease(lease);
    return Ask<etcdserverpb::PutResponse>("KV/Put", put);
  }
  std::string ChangePassword(const std::string& password, const std::string& encoded_hash) {
    EXPECT_EQ(LogIn("root", "r"), kOk);
    etcdserverpb::AuthUserChangePasswordRequest change;
    change.set_name("ann");
    change.set_password(password);
    change.set_hashedpassword(encoded_hash);
    return Ask<etcdserverpb::AuthUserChangePasswordResponse>("Auth/UserChangePassword", change);
  }
  static std::string EncodedHash(const std::string& password) {
    return absl::Base64Escape(HashPassword(password, kBcryptCostMin, {1, 2}));
  }
  void RestartAll() {
    for (uint32_t number = 1; number <= 3; ++number) cluster.Stop(number);
    cluster.StartAll();
    cluster.clock().Advance(5'000'000);
  }
  // Alternates between the leader and a follower, so that most calls reach a node that is lagging.
  uint32_t node() { return (++asked % 2 == 0) ? leader : follower; }

  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t follower = 0;
  int asked = 0;
};

TEST_F(AuthServiceTest, ALoggedInUserMayDoWhatItsRolesAllow) {
  EXPECT_EQ(LogIn("root", "r"), "etcdserver: authentication is not enabled");
  Enable();
  cluster.metadata = {};
  EXPECT_EQ(Get("k"), kNobody);
  EXPECT_EQ(Put("k"), kNobody);
  EXPECT_EQ(LogIn("ann", "b"), "etcdserver: authentication failed, invalid user ID or password");
  EXPECT_EQ(LogIn("eve", "a"), "etcdserver: authentication failed, invalid user ID or password");
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  EXPECT_EQ(Put("k1"), kOk);
  EXPECT_EQ(Get("k", "l"), kOk);
  EXPECT_EQ(Get("m"), kOk);
  EXPECT_EQ(Put("m"), kDenied);
  EXPECT_EQ(Get("k", "m"), kDenied);
  etcdserverpb::TxnRequest reads;
  reads.add_success()->mutable_request_range()->set_key("k");
  reads.add_failure()->mutable_request_range()->set_key("z");
  EXPECT_EQ(Ask<etcdserverpb::TxnResponse>("KV/Txn", reads), kDenied);
  ASSERT_EQ(LogIn("root", "r"), kOk);
  EXPECT_EQ(Put("z"), kOk);
  EXPECT_EQ(Get("", ""), "etcdserver: key is not provided");
  cluster.metadata.token = "made up";
  EXPECT_EQ(Get("k"), kBadToken);
  // A client certificate identifies the user, but an auth token takes precedence over it.
  cluster.metadata = {.peer_name = "ann"};
  EXPECT_EQ(Put("k1"), kOk);
  EXPECT_EQ(Put("z"), kDenied);
}

TEST_F(AuthServiceTest, EveryMethodChecksItsCaller) {
  const auto call = [this](const std::string& method) {
    const auto rpc = cluster.Begin(node(), method, cluster.metadata);
    rpc->Write("");
    const bool ended = cluster.clock().RunUntil([&] { return rpc->status().has_value(); }, 3'000'000);
    const std::string text = ended ? rpc->status()->text : "";
    rpc->Cancel();
    return text;
  };
  const std::vector<std::string> for_users = {
      "/etcdserverpb.KV/Range",
      "/etcdserverpb.KV/Put",
      "/etcdserverpb.KV/DeleteRange",
      "/etcdserverpb.KV/Txn",
      "/etcdserverpb.Lease/LeaseGrant",
      "/etcdserverpb.Lease/LeaseRevoke",
      "/etcdserverpb.Lease/LeaseKeepAlive",
      "/etcdserverpb.Lease/LeaseLeases",
      "/etcdserverpb.Lease/LeaseTimeToLive",
      "/v3lockpb.Lock/Lock",
      "/v3lockpb.Lock/Unlock",
      "/v3electionpb.Election/Campaign",
      "/v3electionpb.Election/Proclaim",
      "/v3electionpb.Election/Leader",
      "/v3electionpb.Election/Observe",
      "/v3electionpb.Election/Resign",
      "/etcdserverpb.Cluster/MemberList",
      "/etcdserverpb.Maintenance/Alarm",
      "/etcdserverpb.Maintenance/Status",
  };
  const std::vector<std::string> for_root = {
      "/etcdserverpb.KV/Compact",
      "/etcdserverpb.Cluster/MemberAdd",
      "/etcdserverpb.Cluster/MemberRemove",
      "/etcdserverpb.Cluster/MemberUpdate",
      "/etcdserverpb.Cluster/MemberPromote",
      "/etcdserverpb.Maintenance/Defragment",
      "/etcdserverpb.Maintenance/Hash",
      "/etcdserverpb.Maintenance/HashKV",
      "/etcdserverpb.Maintenance/Snapshot",
      "/etcdserverpb.Maintenance/MoveLeader",
      "/etcdserverpb.Maintenance/Downgrade",
      "/etcdserverpb.Auth/AuthEnable",
      "/etcdserverpb.Auth/AuthDisable",
      "/etcdserverpb.Auth/UserAdd",
      "/etcdserverpb.Auth/UserList",
      "/etcdserverpb.Auth/UserDelete",
      "/etcdserverpb.Auth/UserChangePassword",
      "/etcdserverpb.Auth/UserGrantRole",
      "/etcdserverpb.Auth/UserRevokeRole",
      "/etcdserverpb.Auth/RoleAdd",
      "/etcdserverpb.Auth/RoleList",
      "/etcdserverpb.Auth/RoleDelete",
      "/etcdserverpb.Auth/RoleGrantPermission",
      "/etcdserverpb.Auth/RoleRevokePermission",
  };
  Enable();
  cluster.metadata = {};
  EXPECT_EQ(call("/etcdserverpb.Auth/AuthStatus"), kOk);
  for (const std::string& method : for_users) EXPECT_EQ(call(method), kNobody) << method;
  for (const std::string& method : for_root) EXPECT_EQ(call(method), kNobody) << method;
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  for (const std::string& method : for_users) EXPECT_NE(call(method), kNobody) << method;
  for (const std::string& method : for_root) EXPECT_EQ(call(method), kDenied) << method;
}

TEST_F(AuthServiceTest, ATokenStaysValidWhileUsedUntilThePasswordChanges) {
  Enable();
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  for (int i = 0; i < 5; ++i) {
    cluster.clock().Advance(6'000'000);
    EXPECT_EQ(Get("k"), kOk) << i;
  }
  cluster.clock().Advance(12'000'000);
  EXPECT_EQ(Get("k"), kBadToken);
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  const RpcMetadata ann = cluster.metadata;
  ASSERT_EQ(LogIn("root", "r"), kOk);
  etcdserverpb::AuthUserChangePasswordRequest change;
  change.set_name("ann");
  change.set_password("new");
  EXPECT_EQ(Ask<etcdserverpb::AuthUserChangePasswordResponse>("Auth/UserChangePassword", change), kOk);
  cluster.metadata = ann;
  EXPECT_EQ(Get("k"), kBadToken);
  EXPECT_NE(LogIn("ann", "a"), kOk);
  EXPECT_EQ(LogIn("ann", "new"), kOk);
}

TEST_F(AuthServiceTest, AWatchEndsWhenItsPermissionIsRevoked) {
  const auto watch = [this](const std::string& key, const std::string& end) {
    auto stream = cluster.Begin(follower, "/etcdserverpb.Watch/Watch", cluster.metadata);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(end);
    stream->Write(request.SerializeAsString());
    return stream;
  };
  etcdserverpb::WatchResponse response;
  const auto before = watch("k", "l");
  ASSERT_TRUE(cluster.Next(*before, &response));
  Enable();
  ASSERT_TRUE(cluster.Next(*before, &response)) << "whoever watched before there were users is nobody now";
  EXPECT_TRUE(response.canceled());
  EXPECT_EQ(response.cancel_reason(), std::string("rpc error: code = InvalidArgument desc = ") + kNobody);
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  const auto closed = watch("k", "m");
  ASSERT_TRUE(cluster.Next(*closed, &response));
  EXPECT_TRUE(response.created() && response.canceled());
  EXPECT_EQ(response.cancel_reason(), std::string("rpc error: code = PermissionDenied desc = ") + kDenied);
  const auto open = watch("k", "l");
  ASSERT_TRUE(cluster.Next(*open, &response));
  EXPECT_FALSE(response.canceled());
  EXPECT_EQ(Put("k"), kOk);
  ASSERT_TRUE(cluster.Next(*open, &response));
  EXPECT_EQ(response.events_size(), 1);
  ASSERT_EQ(LogIn("root", "r"), kOk);
  etcdserverpb::AuthRoleRevokePermissionRequest revoke;
  revoke.set_role("keys");
  revoke.set_key("k");
  revoke.set_range_end("l");
  EXPECT_EQ(Ask<etcdserverpb::AuthRoleRevokePermissionResponse>("Auth/RoleRevokePermission", revoke), kOk);
  EXPECT_EQ(Put("k"), kOk);
  ASSERT_TRUE(cluster.Next(*open, &response));
  EXPECT_EQ(response.events_size(), 0);
  EXPECT_TRUE(response.canceled());
}

TEST_F(AuthServiceTest, LeasesRevealNoForbiddenKey) {
  Enable();
  ASSERT_EQ(LogIn("root", "r"), kOk);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(100);
  EXPECT_EQ(Ask<etcdserverpb::LeaseGrantResponse>("Lease/LeaseGrant", grant), kOk);
  EXPECT_EQ(Put("z", 7), kOk);
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  etcdserverpb::LeaseTimeToLiveRequest ask;
  ask.set_id(7);
  EXPECT_EQ(Ask<etcdserverpb::LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", ask), kOk);
  ask.set_keys(true);
  EXPECT_EQ(Ask<etcdserverpb::LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", ask), kDenied);
  EXPECT_EQ(Ask<etcdserverpb::LeaseLeasesResponse>("Lease/LeaseLeases", etcdserverpb::LeaseLeasesRequest()), kDenied);
  EXPECT_EQ(Put("k", 7), kDenied);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(7);
  EXPECT_EQ(Ask<etcdserverpb::LeaseRevokeResponse>("Lease/LeaseRevoke", revoke), kDenied);
}

TEST_F(AuthServiceTest, LockQueuesRequireReadAndWritePermission) {
  Enable();
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  const auto lock = [this](const std::string& name) {
    v3lockpb::LockRequest request;
    request.set_name(name);
    v3lockpb::LockResponse response;
    return cluster.Call(leader, "/v3lockpb.Lock/Lock", request, &response).text;
  };
  EXPECT_EQ(lock("k"), kOk);
  EXPECT_EQ(lock("z"), kDenied);
  v3electionpb::LeaderRequest leads;
  leads.set_name("z");
  v3electionpb::LeaderResponse response;
  EXPECT_EQ(cluster.Call(leader, "/v3electionpb.Election/Leader", leads, &response).text, kDenied);
}

TEST_F(AuthServiceTest, UsersMayReadTheirOwnRoles) {
  Enable();
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  etcdserverpb::AuthUserGetRequest user;
  user.set_name("ann");
  etcdserverpb::AuthUserGetResponse roles;
  EXPECT_EQ(Ask("Auth/UserGet", user, &roles), kOk);
  EXPECT_EQ(roles.roles(0), "keys");
  user.set_name("root");
  EXPECT_EQ(Ask("Auth/UserGet", user, &roles), kDenied);
  etcdserverpb::AuthRoleGetRequest role;
  role.set_role("keys");
  etcdserverpb::AuthRoleGetResponse permissions;
  EXPECT_EQ(Ask("Auth/RoleGet", role, &permissions), kOk);
  EXPECT_EQ(permissions.perm_size(), 2);
  role.set_role("root");
  EXPECT_EQ(Ask("Auth/RoleGet", role, &permissions), kDenied);
}

TEST_F(AuthServiceTest, AHashedPasswordSetsThatPasswordAndNeverTheEmptyOne) {
  Enable();
  EXPECT_EQ(ChangePassword("", EncodedHash("new")), kOk);
  EXPECT_NE(LogIn("ann", ""), kOk);
  EXPECT_EQ(LogIn("ann", "new"), kOk);

  EXPECT_EQ(ChangePassword("plain", EncodedHash("ignored")), kOk);
  EXPECT_NE(ChangePassword("", "not base64!"), kOk);
  EXPECT_NE(ChangePassword("", absl::Base64Escape("no hash")), kOk);
  EXPECT_EQ(LogIn("ann", "plain"), kOk);

  EXPECT_EQ(ChangePassword("", ""), kOk);
  EXPECT_NE(LogIn("ann", ""), kOk);
  EXPECT_NE(LogIn("ann", "plain"), kOk);
  EXPECT_EQ(ChangePassword("again", ""), kOk);
  EXPECT_EQ(LogIn("ann", "again"), kOk);

  ASSERT_EQ(LogIn("root", "r"), kOk);
  etcdserverpb::AuthUserAddRequest add;
  add.set_name("bob");
  add.set_hashedpassword(EncodedHash("b"));
  EXPECT_EQ(Ask<etcdserverpb::AuthUserAddResponse>("Auth/UserAdd", add), kOk);
  EXPECT_NE(LogIn("bob", ""), kOk);
  EXPECT_EQ(LogIn("bob", "b"), kOk);
}

TEST_F(AuthServiceTest, OnlyTheFirst72BytesOfAPasswordAreCompared) {
  Enable();
  const std::string significant(72, 'p');
  EXPECT_EQ(ChangePassword("", EncodedHash(significant)), kOk);
  EXPECT_EQ(LogIn("ann", significant + "more"), kOk);
  EXPECT_NE(LogIn("ann", significant.substr(1)), kOk);
}

TEST_F(AuthServiceTest, InvalidPermissionsAreRefused) {
  const auto grant = [this](int type, const std::string& key, const std::string& end) {
    etcdserverpb::AuthRoleGrantPermissionRequest request;
    request.set_name("keys");
    request.mutable_perm()->set_permtype(static_cast<Permission::Type>(type));
    request.mutable_perm()->set_key(key);
    request.mutable_perm()->set_range_end(end);
    return Ask<etcdserverpb::AuthRoleGrantPermissionResponse>("Auth/RoleGrantPermission", request);
  };
  constexpr char kInvalid[] = "etcdserver: invalid auth management";
  EXPECT_EQ(grant(Permission::READ, "z", "a"), kInvalid);
  EXPECT_EQ(grant(Permission::READ, "z", "z"), kInvalid);
  EXPECT_EQ(grant(Permission::READ, "", "z"), kInvalid);
  EXPECT_EQ(grant(Permission::READ, "z", std::string(1, '\0')), kOk);
  EXPECT_EQ(grant(7, "x", ""), "lockstep: the permission type must be READ, WRITE or READWRITE");
}

TEST_F(AuthServiceTest, AStoredPermissionOfUnknownTypeIsRevoked) {
  kvsm::proto::ChangeAuth change;
  change.mutable_grant_permission()->set_name("keys");
  change.mutable_grant_permission()->mutable_perm()->set_permtype(static_cast<Permission::Type>(7));
  change.mutable_grant_permission()->mutable_perm()->set_key("x");
  // An older release could propose a grant with an invalid permission type.
  const runtime::SharedBytes command(
      kvsm::EncodeCommand(kvsm::CommandKind::kChangeAuth, 0, change.SerializeAsString()));
  ASSERT_TRUE(cluster.cluster().driver(leader).Propose(command, [](const runtime::Answer&) {}).ok());
  Enable();
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  EXPECT_EQ(Put("x"), kDenied);
  EXPECT_EQ(Put("k"), kOk);
}

TEST_F(AuthServiceTest, ATokenOutlivesEveryUseByItsTimeToLive) {
  Enable();
  for (const int64_t first_use_micros : {100'000, 400'000, 3'000'000}) {
    ASSERT_EQ(LogIn("ann", "a"), kOk);
    cluster.clock().Advance(first_use_micros);
    EXPECT_EQ(Get("k"), kOk);
    asked = 0;
    cluster.clock().Advance(9'990'000);
    EXPECT_EQ(Get("k"), kOk) << first_use_micros;
  }
}

TEST_F(AuthServiceTest, AnotherClustersSignedTokenIsRefused) {
  cluster.options.jwt = *Jwt::Make({.method = "HS256", .private_key = "secret", .public_key = ""});
  Enable();
  RestartAll();
  ASSERT_EQ(LogIn("ann", "a"), kOk);
  EXPECT_EQ(Get("k"), kOk);
  ++cluster.options.cluster_id;
  RestartAll();
  EXPECT_EQ(Get("k"), kBadToken);
}

TEST_F(AuthServiceTest, AMemberThatHasMissedAuthEnableDoesNotIgnoreAToken) {
  cluster.cluster().cut_off = {follower};
  etcdserverpb::AuthEnableResponse enabled;
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Auth/AuthEnable", etcdserverpb::AuthEnableRequest(), &enabled).ok());
  cluster.metadata.token = "a token from the leader";
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_serializable(true);
  etcdserverpb::RangeResponse response;
  EXPECT_EQ(cluster.Call(follower, "/etcdserverpb.KV/Range", range, &response).text, "etcdserver: request timed out");
}

TEST_F(AuthServiceTest, AbandonedLoginsAreNotHashed) {
  std::vector<std::function<void()>> jobs;
  cluster.options.aside = [&jobs](const std::function<void()>& work, std::function<void()> done) {
    work();
    jobs.push_back(std::move(done));
  };
  Enable();
  RestartAll();
  etcdserverpb::AuthenticateRequest request;
  request.set_name("ann");
  request.set_password("a");
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 60; ++i) {
    calls.push_back(cluster.Begin(1, "/etcdserverpb.Auth/Authenticate"));
    calls.back()->Write(request.SerializeAsString());
  }
  cluster.clock().Advance(1'000'000);
  for (size_t i = 0; i + 1 < calls.size(); ++i) calls[i]->Cancel();
  for (size_t i = 0; i < jobs.size(); ++i, cluster.clock().Advance(0)) std::exchange(jobs[i], nullptr)();
  EXPECT_EQ(jobs.size(), 2u);
  etcdserverpb::AuthenticateResponse response;
  EXPECT_EQ(cluster.Await(*calls.back(), &response).text, kOk);
}

TEST_F(AuthServiceTest, ARestartedMemberServesNothingOnItsOlderState) {
  EXPECT_EQ(Put("secret"), kOk);
  Enable();
  for (uint32_t number = 1; number <= 3; ++number) cluster.Stop(number);
  cluster.options.had_users = true;
  cluster.Start(1);
  ASSERT_FALSE(cluster.keys(1).auth().enabled());
  const auto watch = cluster.Begin(1, "/etcdserverpb.Watch/Watch");
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("secret");
  request.mutable_create_request()->set_start_revision(1);
  watch->Write(request.SerializeAsString());
  etcdserverpb::StatusResponse status;
  EXPECT_EQ(cluster.Call(1, "/etcdserverpb.Maintenance/Status", etcdserverpb::StatusRequest(), &status).text,
            "etcdserver: request timed out");
  etcdserverpb::WatchResponse response;
  EXPECT_FALSE(cluster.Next(*watch, &response));

  cluster.StartAll();
  ASSERT_TRUE(cluster.Next(*watch, &response));
  EXPECT_TRUE(response.canceled());
  EXPECT_EQ(response.events_size(), 0);
}

TEST_F(AuthServiceTest, StreamsThatWaitForAdmissionAreBounded) {
  for (uint32_t number = 1; number <= 3; ++number) cluster.Stop(number);
  cluster.Start(1);
  const auto watch = cluster.Begin(1, "/etcdserverpb.Watch/Watch");
  for (int i = 0; i < 17 && !watch->status().has_value(); ++i) watch->Write(std::string(1 << 20, 'x'));
  ASSERT_TRUE(watch->status().has_value());
  EXPECT_EQ(watch->status()->code, RpcCode::kUnavailable);
}

}  // namespace
}  // namespace lockstep::server
