// Locks and elections: who stands in line, has its turn, and lets go.
#include "server/sim/service/client_lines.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lock.pb.h"

namespace lockstep::sim {

using v3electionpb::CampaignRequest;
using v3electionpb::CampaignResponse;
using v3electionpb::LeaderRequest;
using v3electionpb::LeaderResponse;

constexpr int64_t kSecondMicros = 1'000'000;

void LineClients::Lock(uint32_t number) {
  v3lockpb::LockRequest request;
  request.set_name(absl::StrCat("lock", world_.choices.Below(2)));
  request.set_lease(world_.choices.Below(3) == 2 ? BorrowLease() : leases_.AnyLease(number));
  // Without a lease the server takes one that lasts: only now and then.
  if (request.lease() == 0 && world_.choices.Below(4) != 0) return leases_.Grant(number);
  if (!MayWait()) return Leader(number);
  ++waiting_;
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("lock ", request.name(), " under lease ", request.lease()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/v3lockpb.Lock/Lock", asked.request, 6 * calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                --waiting_;
                if (outcome.end != CallEnd::kOk) return calls_.Close(number, outcome, server);
                const auto response = ReadMessage<v3lockpb::LockResponse>(outcome.response);
                const Held held =
                    judge_.Won(asked, request.name(), response.key(), response.header().revision(), number);
                judge_.Reached(ServiceGoal::kLocked);
                if (held.since > held.created) judge_.Reached(ServiceGoal::kLockedAfterWaiting);
                calls_.Saw(number, held.since);
                // Some hold it for longer than their lease lasts.
                const bool long_held = world_.choices.Below(6) == 0;
                calls_.Later(number, long_held ? 2 * kSecondMicros : 4 * calls_.ThinkTime(), [=, this] {
                  if (judge_.ledger().EndOf(held.key, held.created, held.since) <= judge_.ledger().revision()) {
                    judge_.Reached(ServiceGoal::kLockLost);
                  }
                  Unlock(number, held);
                });
              });
}

void LineClients::Unlock(uint32_t number, const Held& held) {
  v3lockpb::UnlockRequest request;
  request.set_key(held.key);
  const uint32_t server = calls_.ChooseServer();
  calls_.Call(number, server, "/v3lockpb.Lock/Unlock", request.SerializeAsString(), calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  judge_.Reached(ServiceGoal::kUnlocked);
                  judge_.Released(held, ReadMessage<v3lockpb::UnlockResponse>(outcome.response).header().revision());
                }
                calls_.Close(number, outcome, server);
              });
}

int64_t LineClients::BorrowLease() {
  // The first clients lend most often, so that several calls meet on one key.
  const uint64_t lenders = 1 + world_.choices.Below(world_.scenario.clients);
  return leases_.AnyLease(static_cast<uint32_t>(world_.choices.Below(lenders)));
}

void LineClients::UnlockAnother(uint32_t number) {
  const uint64_t lock = world_.choices.Below(2);
  const int64_t lease = BorrowLease();
  v3lockpb::UnlockRequest unlock;
  unlock.set_key(absl::StrCat("lock", lock, "/", absl::Hex(lease)));
  calls_.Open(number, OperationKind::kWrite, "unlock " + unlock.key());
  const uint32_t server = calls_.ChooseServer();
  calls_.Call(number, server, "/v3lockpb.Lock/Unlock", unlock.SerializeAsString(), calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) { calls_.Close(number, outcome, server); });
  if (lease == 0 || world_.choices.Below(2) == 0) return;
  // Some clients lock again without waiting, and leave the key to its owner.
  v3lockpb::LockRequest again;
  again.set_name(absl::StrCat("lock", lock));
  again.set_lease(lease);
  calls_.Call(number, server, "/v3lockpb.Lock/Lock", again.SerializeAsString(), calls_.TimeoutMicros(),
              [](const CallOutcome&) {});
}

void LineClients::Campaign(uint32_t number) {
  CampaignRequest request;
  request.set_name(absl::StrCat("vote", world_.choices.Below(2)));
  request.set_lease(leases_.AnyLease(number));
  request.set_value(calls_.NewValue());
  if (request.lease() == 0) return leases_.Grant(number);
  if (!MayWait()) return Leader(number);
  ++waiting_;
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("campaign ", request.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/v3electionpb.Election/Campaign", asked.request, 6 * calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                --waiting_;
                if (outcome.end != CallEnd::kOk) return calls_.Close(number, outcome, server);
                const auto response = ReadMessage<CampaignResponse>(outcome.response);
                const Held held =
                    judge_.Won(asked, request.name(), response.leader().key(), response.header().revision(), number);
                judge_.Reached(ServiceGoal::kElected);
                calls_.Saw(number, held.since);
                if (response.leader().rev() != held.created || response.leader().lease() != held.lease) {
                  judge_.Fail("LogOrderProp", "a campaign returns the wrong " + response.leader().ShortDebugString());
                }
                // Some clients go on with the leadership that they had before.
                const Held& first = leaderships_.try_emplace(held.key, held).first->second;
                Lead(number, request.name(), world_.choices.Below(4) == 3 ? first : held,
                     static_cast<int>(world_.choices.Below(3)));
              });
}

// Proclaims so many values, then resigns.
void LineClients::Lead(uint32_t number, const std::string& name, const Held& held, int turns) {
  v3electionpb::LeaderKey leader;
  leader.set_name(name);
  leader.set_key(held.key);
  leader.set_rev(held.created);
  leader.set_lease(held.lease);
  const uint32_t server = calls_.ChooseServer();
  if (turns == 0) {
    v3electionpb::ResignRequest request;
    *request.mutable_leader() = leader;
    return calls_.Call(number, server, "/v3electionpb.Election/Resign", request.SerializeAsString(),
                       calls_.TimeoutMicros(), [=, this](const CallOutcome& outcome) {
                         if (outcome.end == CallEnd::kOk) {
                           judge_.Reached(ServiceGoal::kResigned);
                           judge_.Resigned(
                               held, ReadMessage<v3electionpb::ResignResponse>(outcome.response).header().revision());
                         }
                         calls_.Close(number, outcome, server);
                       });
  }
  v3electionpb::ProclaimRequest request;
  *request.mutable_leader() = leader;
  request.set_value(calls_.NewValue());
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/v3electionpb.Election/Proclaim", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<v3electionpb::ProclaimResponse>(outcome.response);
                  judge_.Proclaimed(asked, held, request.value(), response.header().revision());
                }
                if (outcome.text == "election: not leader") judge_.Released(held, judge_.ledger().revision());
                calls_.Later(number, calls_.ThinkTime(), [=, this] { Lead(number, name, held, turns - 1); });
              });
}

void LineClients::Leader(uint32_t number) {
  LeaderRequest request;
  request.set_name(absl::StrCat("vote", world_.choices.Below(2)));
  calls_.Open(number, OperationKind::kRead, absl::StrCat("leader of ", request.name()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/v3electionpb.Election/Leader", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<LeaderResponse>(outcome.response);
                  judge_.FoundLeader(asked, request.name(), response.header(), response.kv());
                }
                if (outcome.text == "election: no leader") judge_.FoundNoLeader(asked, request.name());
                calls_.Close(number, outcome, server);
              });
}

void LineClients::Observe(uint32_t number) {
  LeaderRequest request;
  request.set_name(absl::StrCat("vote", world_.choices.Below(2)));
  calls_.Open(number, OperationKind::kRead, absl::StrCat("observe ", request.name()));
  uint64_t& call = observes_[number];
  if (call != 0) connections_.Cancel(call);
  const uint32_t server = calls_.ChooseServer();
  const uint32_t client = world_.choices.Below(4) == 3 ? kGuestsFrom + number : number;
  call = connections_.Begin(client, server, "/v3electionpb.Election/Observe", false,
                            {nullptr, [](const server::RpcStatus&) {}});
  calls_.MaybeReadSlowly(number, call);
  connections_.Write(call, request.SerializeAsString());
  calls_.Close(number, Answer::kOk, server);
}

void LineClients::Stop(uint32_t number) {
  if (observes_[number] != 0) connections_.Cancel(std::exchange(observes_[number], 0));
}

}  // namespace lockstep::sim
