#include "server/sim/member/clients/administrator.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

namespace pb = etcdserverpb;

template <typename Request>
Request WithId(int64_t id) {
  Request request;
  request.set_id(id);
  return request;
}

}  // namespace

void Administrator::Act(const Host& host) {
  switch (context_.world.choices.Below(7)) {
    case 4:
    case 5:
      return Compact(host);
    case 0:
      return CompareHashes();
    case 1:
    case 2:
      return Maintain(host);
    case 3:
      return GrantLease(host);
    default:
      // A burst congests the connection, so that the member defers some of its calls.
      for (int calls = context_.world.choices.Below(8) == 7 ? 20 : 1; calls > 0; --calls) ReadMuch(host);
  }
}

void Administrator::CompareHashes() {
  const ClusterRecord& cluster = context_.clusters.back();
  pb::HashKVRequest request;
  request.set_revision(cluster.newest_revision);
  for (const Host* host : fleet_.Members()) {
    api_.Call<pb::HashKVResponse>(
        *host, kRoot, {"/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv"}, request,
        [this, host, &cluster](const server::RpcStatus& status, const auto& responses) {
          if (!status.ok()) return;
          const pb::HashKVResponse& response = responses.front();
          const auto [known, is_new] = hashes_.try_emplace(
              {cluster.number, response.hash_revision(), response.compact_revision()}, response.hash());
          if (!is_new) context_.Reach(Goal::kHashesCompared);
          if (known->second == response.hash()) return;
          context_.world.Fail("StatesAgree", {host->number(), 0},
                              absl::StrCat("HashKV differs between members at revision ", response.hash_revision()));
        });
  }
}

void Administrator::Compact(const Host& host) {
  pb::CompactionRequest request;
  request.set_revision(host.cluster()->newest_revision - context_.world.choices.Between(0, 5));
  Send<pb::CompactionResponse>(host, {"/etcdserverpb.KV/Compact", "/v3/kv/compaction"}, request);
}

void Administrator::Maintain(const Host& host) {
  Choices& choices = context_.world.choices;
  const Host* const other = fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.was_ready(); });
  const uint64_t other_id = other == nullptr ? 0 : server::MemberOf(other->node_id());
  switch (choices.Below(4)) {
    case 0:
      return Send<pb::AlarmResponse>(host, kAlarm, pb::AlarmRequest());
    case 1: {
      pb::MoveLeaderRequest request;
      request.set_targetid(other_id);
      return Send<pb::MoveLeaderResponse>(
          host, {"/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership"}, request);
    }
    case 2: {
      // The member update must stay within one cluster, because another cluster may have the same member id with
      // another URL.
      if (other == nullptr || other->cluster() != host.cluster()) return;
      pb::MemberUpdateRequest request;
      request.set_id(other_id);
      // Nobody listens at a mistyped URL.
      if (choices.Below(2) == 0) request.add_peerurls(PeerUrl(other->number()) + "0");
      // A member that has never known the right URL cannot find the other by a mistyped one alone.
      const bool have_met = std::ranges::all_of(fleet_.Serving(), [other_id](const Host* each) {
        return each->is_ready() && each->store() != nullptr && each->store()->members().all().contains(other_id);
      });
      if (request.peerurls().empty() || !have_met || choices.Below(2) == 0)
        request.add_peerurls(PeerUrl(other->number()));
      return Send<pb::MemberUpdateResponse>(host, {"/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update"},
                                            request);
    }
    default: {
      pb::DowngradeRequest request;
      request.set_action(static_cast<pb::DowngradeRequest::DowngradeAction>(choices.Below(3)));
      request.set_version("5");
      return Send<pb::DowngradeResponse>(host, kDowngrade, request);
    }
  }
}

void Administrator::GrantLease(const Host& host) {
  pb::LeaseGrantRequest grant;
  grant.set_ttl(context_.Pick<int64_t>({1, 60}));
  api_.Call<pb::LeaseGrantResponse>(
      host, kRoot, kLeaseGrant, grant,
      [this, &host, generation = host.generation()](const server::RpcStatus& status, const auto& responses) {
        if (!status.ok()) return;
        const int64_t id = responses.front().id();
        if (!lease_ids_.insert(id).second) {
          context_.world.Fail("LeaseIdsUnique", {host.number(), 0}, absl::StrCat("lease ", id, " is granted again"));
        }
        if (host.generation() != generation) return;
        context_.Reach(Goal::kLeaseGranted);
        pb::PutRequest put;
        put.set_key(absl::StrCat("leased/", id % 4));
        put.set_lease(id);
        Send<pb::PutResponse>(host, kPut, put);
        UseLease(host, id);
      });
}

void Administrator::UseLease(const Host& host, int64_t id) {
  switch (context_.world.choices.Below(4)) {
    case 0:
      return Send<pb::LeaseLeasesResponse>(host, {"/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases"},
                                           pb::LeaseLeasesRequest());
    case 1:
      return Send<pb::LeaseKeepAliveResponse>(
          host, {"/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", Method::Kind::kFirstOfStream},
          WithId<pb::LeaseKeepAliveRequest>(id));
    case 2:
      return Send<pb::LeaseTimeToLiveResponse>(host, {"/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive"},
                                               WithId<pb::LeaseTimeToLiveRequest>(id));
    default:
      return Send<pb::LeaseRevokeResponse>(host, kLeaseRevoke, WithId<pb::LeaseRevokeRequest>(id));
  }
}

// Makes a call whose request and response are large enough to trigger flow control, and to make the JSON gateway
// convert them on another thread.
void Administrator::ReadMuch(const Host& host) {
  constexpr int kRanges = 100;
  pb::TxnRequest txn;
  txn.add_failure()->mutable_request_range()->set_key(std::string(context_.Pick<size_t>({1, 70'000}), 'x'));
  for (int i = 0; i < kRanges; ++i) {
    pb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key(kRegistersBegin);
    range.set_range_end(kRegistersEnd);
  }
  api_.Call<pb::TxnResponse>(host, kRoot, kTxn, txn, [this, &host](const auto& status, const auto& responses) {
    if (!status.ok()) return;
    const auto& ranges = responses.front().responses();
    if (ranges.size() == kRanges && ranges[0].SerializeAsString() == ranges[kRanges - 1].SerializeAsString()) return;
    context_.world.Fail("Linearizability", {host.number(), 0}, "the ranges of one transaction show different states");
  });
}

}  // namespace lockstep::sim::member
