#include "server/kv/operations.h"

#include <algorithm>
#include <utility>

#include "kvsm/api/auth.pb.h"
#include "kvsm/api/lease.pb.h"
#include "server/kv/errors.h"
#include "server/kv/invoke.h"
#include "server/kv/messages.h"

namespace lockstep::kv::internal {
namespace {

namespace pb = etcdserverpb;
using enum Method::Effect;

constexpr std::string_view kTxnMethod = "/etcdserverpb.KV/Txn";
constexpr std::string_view kRangeMethod = "/etcdserverpb.KV/Range";

constexpr auto kDecode = [](auto& response) { return Decode(response); };

bool IsReadOnly(const Transaction& txn) {
  const auto reads = [](const Transaction::Op& op) {
    const auto* const nested = std::get_if<Transaction>(&op);
    return nested != nullptr ? IsReadOnly(*nested) : std::holds_alternative<RangeOp>(op);
  };
  return std::ranges::all_of(txn.then, reads) && std::ranges::all_of(txn.otherwise, reads);
}

void RunTxn(Caller& caller, Method::Effect effect, Transaction txn, int64_t deadline, Done<TxnResponse> done) {
  pb::TxnRequest request;
  Encode(std::move(txn), request);
  Invoke<pb::TxnResponse>(caller, {kTxnMethod, effect}, request, deadline, std::move(done), kDecode);
}

Failure LeaseNotFound() { return {absl::NotFoundError(std::string(kvsm::InfoOf(kvsm::Error::kLeaseNotFound).text))}; }

bool FailedWith(const absl::Status& status, kvsm::Error error) { return IsError(std::string(status.message()), error); }

// Runs the RPCs of EnableAuth from number `step` on: add the user root, add the role root, grant the role, and enable
// authentication. Other members may run the same RPCs concurrently.
void RunAuthSteps(Caller& caller, int step, const std::string& password, int64_t deadline, Done<Empty> done) {
  const auto next = [&caller, step, password, deadline, done](const Result<Empty>& result) {
    const bool is_done = result.ok() || FailedWith(result.status(), kvsm::Error::kUserAlreadyExist) ||
                         FailedWith(result.status(), kvsm::Error::kRoleAlreadyExist);
    is_done ? RunAuthSteps(caller, step + 1, password, deadline, done) : done(result);
  };
  const auto send = [&](std::string_view name, const google::protobuf::MessageLite& request) {
    InvokeForEffect(caller, {name, kRepeatable}, request, deadline, next);
  };
  if (step == 0) {
    pb::AuthUserAddRequest user;
    user.set_name("root");
    user.set_password(password);
    return send("/etcdserverpb.Auth/UserAdd", user);
  }
  if (step == 1) {
    pb::AuthRoleAddRequest role;
    role.set_name("root");
    return send("/etcdserverpb.Auth/RoleAdd", role);
  }
  if (step == 2) {
    pb::AuthUserGrantRoleRequest grant;
    grant.set_user("root");
    grant.set_role("root");
    return send("/etcdserverpb.Auth/UserGrantRole", grant);
  }
  if (step == 3) return send("/etcdserverpb.Auth/AuthEnable", pb::AuthEnableRequest());
  // As the last step of enabling authentication, check that root's password is the one given. WaitUntilReady needs a
  // login, so it fails if the user root already existed with another password.
  WaitUntilReady(caller, deadline, std::move(done));
}

}  // namespace

// ---- Keys.

void Get(Caller& caller, std::string key, const GetOptions& options, int64_t deadline, Done<GetResponse> done) {
  pb::RangeRequest request;
  request.set_key(std::move(key));
  request.set_revision(options.revision);
  request.set_serializable(options.serializable);
  Invoke<pb::RangeResponse>(caller, {kRangeMethod, kRead, !options.serializable}, request, deadline, std::move(done),
                            [](pb::RangeResponse& response) {
                              RangeResponse range = Decode(response);
                              GetResponse get{.revision = range.revision};
                              if (!range.records.empty()) get.record = std::move(range.records.front());
                              return get;
                            });
}

void Range(Caller& caller, const RangeOp& op, int64_t deadline, Done<RangeResponse> done) {
  pb::RangeRequest request;
  Encode(op, request);
  Invoke<pb::RangeResponse>(caller, {kRangeMethod, kRead, !op.options.serializable}, request, deadline, std::move(done),
                            kDecode);
}

void Put(Caller& caller, PutOp op, int64_t deadline, Done<PutResponse> done) {
  pb::PutRequest request;
  Encode(std::move(op), request);
  Invoke<pb::PutResponse>(caller, {"/etcdserverpb.KV/Put", kWrite}, request, deadline, std::move(done), kDecode);
}

void Delete(Caller& caller, const DeleteOp& op, int64_t deadline, Done<DeleteResponse> done) {
  pb::DeleteRangeRequest request;
  Encode(op, request);
  Invoke<pb::DeleteRangeResponse>(caller, {"/etcdserverpb.KV/DeleteRange", kWrite}, request, deadline, std::move(done),
                                  kDecode);
}

void Txn(Caller& caller, Transaction txn, int64_t deadline, Done<TxnResponse> done) {
  const Method::Effect effect = IsReadOnly(txn) ? kRead : kWrite;
  RunTxn(caller, effect, std::move(txn), deadline, std::move(done));
}

void RepeatableTxn(Caller& caller, Transaction txn, int64_t deadline, Done<TxnResponse> done) {
  RunTxn(caller, kRepeatable, std::move(txn), deadline, std::move(done));
}

void Compact(Caller& caller, int64_t revision, int64_t deadline, Done<Empty> done) {
  pb::CompactionRequest request;
  request.set_revision(revision);
  InvokeForEffect(caller, {"/etcdserverpb.KV/Compact", kWrite}, request, deadline,
                  [done = std::move(done)](const Result<Empty>& result) {
                    // The server's own compaction may have come first.
                    IsError(std::string(result.status().message()), kvsm::Error::kCompacted) ? done(Empty())
                                                                                             : done(result);
                  });
}

// ---- Leases.

// A grant is safe to retry. At worst, a retry leaves an extra lease without keys, which expires by itself.
void GrantLease(Caller& caller, int64_t ttl_seconds, int64_t deadline, Done<LeaseInfo> done) {
  if (ttl_seconds <= 0) return done(Failure{absl::InvalidArgumentError("a lease's time to live must be positive")});
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl_seconds);
  Invoke<pb::LeaseGrantResponse>(caller, {"/etcdserverpb.Lease/LeaseGrant", kRepeatable}, request, deadline,
                                 std::move(done), [](const pb::LeaseGrantResponse& response) {
                                   return LeaseInfo{response.id(), response.ttl(), response.ttl()};
                                 });
}

// The keep-alive RPC is a stream, which ends once the client has closed its side and received its response.
void RenewLease(Caller& caller, LeaseId lease, int64_t deadline, Done<LeaseInfo> done) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(lease);
  Invoke<pb::LeaseKeepAliveResponse>(caller, {"/etcdserverpb.Lease/LeaseKeepAlive", kRepeatable}, request, deadline,
                                     std::move(done),
                                     [](const pb::LeaseKeepAliveResponse& response) -> Result<LeaseInfo> {
                                       if (response.ttl() <= 0) return LeaseNotFound();
                                       return LeaseInfo{response.id(), response.ttl(), response.ttl()};
                                     });
}

void InspectLease(Caller& caller, LeaseId lease, int64_t deadline, Done<LeaseInfo> done) {
  pb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  request.set_keys(true);
  Invoke<pb::LeaseTimeToLiveResponse>(
      caller, {"/etcdserverpb.Lease/LeaseTimeToLive", kRead}, request, deadline, std::move(done),
      [](const pb::LeaseTimeToLiveResponse& response) -> Result<LeaseInfo> {
        if (response.ttl() < 0) return LeaseNotFound();
        return LeaseInfo{
            response.id(), response.grantedttl(), response.ttl(), {response.keys().begin(), response.keys().end()}};
      });
}

void RevokeLease(Caller& caller, LeaseId lease, int64_t deadline, Done<Empty> done) {
  pb::LeaseRevokeRequest request;
  request.set_id(lease);
  InvokeForEffect(caller, {"/etcdserverpb.Lease/LeaseRevoke", kRepeatable}, request, deadline,
                  [done = std::move(done)](Result<Empty> result) {
                    // NotFound counts as success if an earlier attempt of this call may have revoked the lease.
                    const bool is_revoked = absl::IsNotFound(result.status()) && result.outcome() == Outcome::kUnknown;
                    is_revoked ? done(Empty()) : done(std::move(result));
                  });
}

// ---- Cluster membership, readiness and enabling authentication.

void ListMembers(Caller& caller, int64_t deadline, Done<std::vector<Member>> done) {
  pb::MemberListRequest request;
  request.set_linearizable(true);
  Invoke<pb::MemberListResponse>(caller, {"/etcdserverpb.Cluster/MemberList", kRead}, request, deadline,
                                 std::move(done), [](const pb::MemberListResponse& response) {
                                   std::vector<Member> members;
                                   for (const pb::Member& member : response.members())
                                     members.push_back(Decode(member));
                                   return members;
                                 });
}

void AddLearner(Caller& caller, const std::string& peer_url, int64_t deadline, Done<Member> done) {
  pb::MemberAddRequest request;
  request.add_peerurls(peer_url);
  request.set_islearner(true);
  Invoke<pb::MemberAddResponse>(caller, {"/etcdserverpb.Cluster/MemberAdd", kWrite}, request, deadline, std::move(done),
                                [](const pb::MemberAddResponse& response) { return Decode(response.member()); });
}

void PromoteMember(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done) {
  pb::MemberPromoteRequest request;
  request.set_id(id);
  InvokeForEffect(caller, {"/etcdserverpb.Cluster/MemberPromote", kWrite}, request, deadline, std::move(done));
}

void UpdateMember(Caller& caller, uint64_t id, const std::string& peer_url, int64_t deadline, Done<Empty> done) {
  pb::MemberUpdateRequest request;
  request.set_id(id);
  request.add_peerurls(peer_url);
  InvokeForEffect(caller, {"/etcdserverpb.Cluster/MemberUpdate", kWrite}, request, deadline, std::move(done));
}

void RemoveMember(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done) {
  pb::MemberRemoveRequest request;
  request.set_id(id);
  InvokeForEffect(caller, {"/etcdserverpb.Cluster/MemberRemove", kWrite}, request, deadline, std::move(done));
}

void WaitUntilReady(Caller& caller, int64_t deadline, Done<Empty> done) {
  Range(caller, {"health", {.count_only = true}}, deadline,
        [done = std::move(done)](const Result<RangeResponse>& read) {
          // PermissionDenied also means ready, because a server checks a key's permissions only after it has caught up.
          read.ok() || absl::IsPermissionDenied(read.status()) ? done(Empty()) : done(read.failure());
        });
}

void EnableAuth(Caller& caller, const std::string& password, int64_t deadline, Done<Empty> done) {
  Invoke<pb::AuthStatusResponse, bool>(
      caller, {"/etcdserverpb.Auth/AuthStatus", kRead}, pb::AuthStatusRequest(), deadline,
      [&caller, password, deadline, done = std::move(done)](const Result<bool>& is_enabled) {
        if (!is_enabled.ok()) return done(is_enabled.failure());
        *is_enabled ? done(Empty()) : RunAuthSteps(caller, 0, password, deadline, done);
      },
      [](const pb::AuthStatusResponse& response) { return response.enabled(); });
}

}  // namespace lockstep::kv::internal
