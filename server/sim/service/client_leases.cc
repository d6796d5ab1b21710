// Leases: granted, kept alive over streams, left to end, revoked.
#include "server/sim/service/client_leases.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim {

using kvsm::CommandKind;

int64_t LeaseClients::AnyLease(uint32_t number) {
  const auto& leases = leases_[number];
  if (leases.empty()) return 0;
  auto at = leases.begin();
  for (uint64_t skip = world_.choices.Below(leases.size()); skip > 0; --skip) ++at;
  return at->first;
}

void LeaseClients::Grant(uint32_t number) {
  // One that nobody keeps alive any more makes room for another.
  if (leases_[number].size() >= 2) leases_[number].erase(leases_[number].begin());
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(world_.choices.Between(0, 3));
  const bool own = world_.choices.Below(4) != 0;
  if (own) request.set_id(next_lease_++);
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("grant ", request.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/etcdserverpb.Lease/LeaseGrant", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<etcdserverpb::LeaseGrantResponse>(outcome.response);
                  judge_.Granted(asked, response);
                  if (response.ttl() != std::max<int64_t>(1, request.ttl()) || (own && response.id() != request.id())) {
                    judge_.Fail("LeaseProp",
                                "a grant of " + request.ShortDebugString() + " gave " + response.ShortDebugString());
                  }
                  Kept& kept = leases_[number][response.id()];
                  kept.id = response.id();
                  kept.ttl_micros = response.ttl() * 1'000'000;
                  kept.given_up = calls_.is_stopped();
                  KeepAlive(number, kept.id);
                }
                calls_.Close(number, outcome, server);
              });
}

// Three times in the time that it lasts, as etcd's clients do; over the next stream once this one does not answer.
void LeaseClients::KeepAlive(uint32_t number, int64_t lease) {
  const auto at = leases_[number].find(lease);
  if (at == leases_[number].end() || at->second.given_up) return;
  Kept& kept = at->second;
  // A client that goes away lets it end.
  if (world_.choices.Below(12) == 0) {
    kept.given_up = true;
    if (kept.call != 0) connections_.Cancel(std::exchange(kept.call, 0));
    return;
  }
  const bool silent = !kept.asked.empty() && kept.asked.front().at < world_.now - kept.ttl_micros / 4;
  if (kept.call != 0 && silent) connections_.Cancel(std::exchange(kept.call, 0));
  if (kept.call == 0) OpenKeeper(number, kept);
  // One at a time, so that it is known which of them an answer is for.
  if (kept.asked.empty()) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lease);
    kept.asked.push_back(judge_.Ask(kept.server, request.SerializeAsString()));
    connections_.Write(kept.call, kept.asked.back().request);
  }
  calls_.Later(number, kept.ttl_micros / 3, [this, number, lease] { KeepAlive(number, lease); });
}

void LeaseClients::OpenKeeper(uint32_t number, Kept& kept) {
  kept.server = calls_.ChooseServer();
  kept.asked.clear();
  const int64_t lease = kept.id;
  const auto find = [this, number, lease]() -> Kept* {
    const auto at = leases_[number].find(lease);
    return at == leases_[number].end() ? nullptr : &at->second;
  };
  const auto told = [this, number, lease, find](const std::string& message) {
    Kept* const keeper = find();
    if (keeper == nullptr || keeper->asked.empty()) return;
    const Asked asked = keeper->asked.front();
    keeper->asked.pop_front();
    const auto response = ReadMessage<etcdserverpb::LeaseKeepAliveResponse>(message);
    judge_.KeptAlive(asked, response);
    if (response.ttl() != 0) return;
    connections_.Cancel(keeper->call);
    leases_[number].erase(lease);
  };
  const auto ended = [find](const server::RpcStatus&) {
    if (Kept* const keeper = find()) keeper->call = 0;
  };
  kept.call = connections_.Begin(number, kept.server, "/etcdserverpb.Lease/LeaseKeepAlive", false, {told, ended});
}

void LeaseClients::Stop(uint32_t number) {
  for (auto& [id, kept] : leases_[number]) {
    kept.given_up = true;
    if (kept.call != 0) connections_.Cancel(std::exchange(kept.call, 0));
  }
}

void LeaseClients::Revoke(uint32_t number) {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(AnyLease(number));
  if (request.id() == 0) return Grant(number);
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("revoke ", request.id()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.Lease/LeaseRevoke", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  judge_.Reached(ServiceGoal::kRevoked);
                  judge_.Wrote(asked, CommandKind::kLeaseRevoke,
                               ReadMessage<etcdserverpb::LeaseRevokeResponse>(outcome.response));
                } else {
                  calls_.NotWritten(asked, CommandKind::kLeaseRevoke, outcome);
                }
                calls_.Close(number, outcome, server);
              });
}

void LeaseClients::TimeToLive(uint32_t number) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(AnyLease(number));
  if (request.id() == 0) return Grant(number);
  request.set_keys(true);
  calls_.Open(number, OperationKind::kRead, absl::StrCat("time to live of ", request.id()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/etcdserverpb.Lease/LeaseTimeToLive", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  judge_.TimeToLive(asked, ReadMessage<etcdserverpb::LeaseTimeToLiveResponse>(outcome.response));
                }
                calls_.Close(number, outcome, server);
              });
}

void LeaseClients::List(uint32_t number) {
  calls_.Open(number, OperationKind::kRead, "list leases");
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, "");
  calls_.Call(number, server, "/etcdserverpb.Lease/LeaseLeases", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk)
                  judge_.Listed(asked, ReadMessage<etcdserverpb::LeaseLeasesResponse>(outcome.response));
                calls_.Close(number, outcome, server);
              });
}

}  // namespace lockstep::sim
