#include "server/sim/member/clients/lock_clients.h"

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/machine.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kLockLeaseSeconds = 3600;
constexpr int64_t kLockPauseMicros = 100'000;
constexpr Method kElectionLeader{"/v3electionpb.Election/Leader", "/v3/election/leader"};

// A restored cluster inherits the keys of its parent, so it gets a name of its own.
std::string LockNameOf(const ClusterRecord& cluster) { return absl::StrCat("lock", cluster.number); }

Method LockWithin(int64_t micros) { return {"/v3lockpb.Lock/Lock", "/v3/lock/lock", Method::Kind::kUnary, micros}; }

}  // namespace

void LockClients::Start() {
  if (context_.world.choices.Below(4) != 3) return;
  for (Client& client : clients_) {
    ++running_;
    ActAfter(client, kLockPauseMicros);
  }
}

void LockClients::PlanAbandonment(Procedure& steps) {
  constexpr int64_t kHolder = 0xab01, kWaiter = 0xab02;
  for (const int64_t lease : {kHolder, kWaiter}) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(lease);
    grant.set_ttl(kLockLeaseSeconds);
    steps.Send<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant, kvsm::Error::kLeaseExist);
  }
  v3lockpb::LockRequest request;
  request.set_name("abandoned");
  request.set_lease(kHolder);
  steps.Send<v3lockpb::LockResponse>(LockWithin(1'000'000), request, kvsm::Error::kNone);
  request.set_lease(kWaiter);
  const Host* const host = context_.Pick(fleet_.Members());
  const auto open = std::make_shared<int64_t>(context_.world.choices.Between(1, 6));
  // An impatient waiter gives up while its key is still being written.
  const int64_t patience_max = 1'000'000 >> context_.Pick<int>({0, 6, 7, 8});
  steps.Do([=, this] {
    for (int64_t calls = *open; calls > 0; --calls) {
      api_.Call<v3lockpb::LockResponse>(*host, kRoot, LockWithin(context_.world.choices.Between(1, patience_max)),
                                        request, [open](const auto&, const auto&) { --*open; });
    }
  });
  steps.Await("the key of a waiter that has given up is deleted", [host, open] {
    kvsm::VersionView found;
    return *open == 0 && host->store() != nullptr &&
           !host->store()->Find(absl::StrCat("abandoned/", absl::Hex(kWaiter)), kvsm::kNewest, found);
  });
}

void LockClients::ActAfter(Client& client, int64_t micros_max) {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kLockClients);
  context_.tasks.RunAfter(context_.world.choices.Between(micros_max / 10, micros_max),
                          [this, &client] { Act(client); });
}

void LockClients::Act(Client& client) {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kLockClients);
  const Host* const host = fleet_.PickListeningMember();
  if (host == nullptr) return ActAfter(client, kLockPauseMicros);
  if (client.cluster != host->cluster()) client = {host->cluster()};
  switch (client.stage) {
    case Stage::kGranting:
      return Grant(client, *host);
    case Stage::kAcquiring:
      return Acquire(client, *host);
    case Stage::kHolding:
      return context_.world.choices.Below(3) == 2 ? Acquire(client, *host) : Observe(client, *host);
    case Stage::kReleasing:
      return Release(client, *host);
  }
}

void LockClients::Grant(Client& client, const Host& host) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(kLockLeaseSeconds);
  const auto done = [this, &client](const auto& status, const auto& responses) {
    if (status.ok()) client = {client.cluster, Stage::kAcquiring, responses.front().id()};
    ActAfter(client, kLockPauseMicros);
  };
  api_.Call<etcdserverpb::LeaseGrantResponse>(host, kRoot, kLeaseGrant, grant, done);
}

void LockClients::Acquire(Client& client, const Host& host) {
  Choices& choices = context_.world.choices;
  const int64_t patience_max = (1'000'000 + 8 * context_.world.scenario.round_micros()) >> choices.Below(10);
  const int64_t patience = patience_max - choices.Between(0, patience_max / 2);
  const auto done = [this, &client](const server::RpcStatus& status, const auto& /*responses*/) {
    if (status.ok()) OnAcquired(client);
    if (!status.ok()) context_.Log(0, absl::StrCat("lease ", client.lease, " does not get the lock: ", status.text));
    if (status.code != RpcCode::kDeadlineExceeded) return ActAfter(client, kLockPauseMicros);
    context_.Reach(Goal::kLockRetried);
    ActAfter(client, 0);
  };
  context_.Log(host.number(), absl::StrCat("lease ", client.lease, " asks for the lock, for ", patience, " us"));
  const auto fill = [&client](auto request) {
    request.set_name(LockNameOf(*client.cluster));
    request.set_lease(client.lease);
    return request;
  };
  if (client.lease % 2 == 0) {
    return api_.Call<v3lockpb::LockResponse>(host, kRoot, LockWithin(patience), fill(v3lockpb::LockRequest()), done);
  }
  const Method campaign{"/v3electionpb.Election/Campaign", "/v3/election/campaign", Method::Kind::kUnary, patience};
  api_.Call<v3electionpb::CampaignResponse>(host, kRoot, campaign, fill(v3electionpb::CampaignRequest()), done);
}

void LockClients::OnAcquired(Client& client) {
  context_.Log(0, absl::StrCat("lease ", client.lease, " holds ", LockNameOf(*client.cluster)));
  for (const Client& other : clients_) {
    if (&other == &client || other.cluster != client.cluster || other.stage != Stage::kHolding) continue;
    context_.world.Fail("LockExclusive", kNoNode,
                        absl::StrCat("the leases ", other.lease, " and ", client.lease, " both hold the lock"));
  }
  client.stage = Stage::kHolding;
}

void LockClients::Observe(Client& client, const Host& host) {
  v3electionpb::LeaderRequest request;
  request.set_name(LockNameOf(*client.cluster));
  const auto done = [this, &client](const server::RpcStatus& status, const auto& responses) {
    const int64_t reported = status.ok() ? responses.front().kv().lease() : 0;
    if (status.ok() && reported != client.lease) {
      context_.world.Fail("LeaderTruthful", kNoNode,
                          absl::StrCat("lease ", client.lease, " leads, but a member reports lease ", reported));
    }
    if (status.ok()) context_.Reach(Goal::kHolderReported);
    if (context_.world.choices.Below(2) == 0) client.stage = Stage::kReleasing;
    ActAfter(client, kLockPauseMicros);
  };
  // A response that there is no leader has the code Unknown, which Api reports as a violation.
  api_.Call<v3electionpb::LeaderResponse>(host, kRoot, kElectionLeader, request, done);
}

void LockClients::Release(Client& client, const Host& host) {
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(client.lease);
  const auto done = [this, &client](const auto& status, const auto& /*responses*/) {
    if (status.ok() || Is(status, kvsm::Error::kLeaseNotFound)) client.stage = Stage::kGranting;
    if (status.ok()) CheckDeposed(client);
    if (!is_finishing_ || client.stage != Stage::kGranting) return ActAfter(client, kLockPauseMicros);
    --running_;
  };
  api_.Call<etcdserverpb::LeaseRevokeResponse>(host, kRoot, kLeaseRevoke, revoke, done);
}

void LockClients::CheckDeposed(const Client& former) {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kLockClients);
  v3electionpb::LeaderRequest request;
  request.set_name(LockNameOf(*former.cluster));
  Method method = kElectionLeader;
  method.may_be_invalid = true;  // There may be no leader.
  for (const Host* host : fleet_.Members()) {
    if (!host->is_listening() || host->cluster() != former.cluster) continue;
    const auto check = [this, host, lease = former.lease](const server::RpcStatus& status, const auto& responses) {
      if (!status.ok() || responses.front().kv().lease() != lease) return;
      context_.world.Fail("LeaderTruthful", {host->number(), 0},
                          absl::StrCat("lease ", lease, " has been revoked, but this member reports it as the leader"));
    };
    api_.Call<v3electionpb::LeaderResponse>(*host, kRoot, method, request, check);
  }
}

}  // namespace lockstep::sim::member
