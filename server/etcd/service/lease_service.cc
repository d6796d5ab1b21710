#include "server/etcd/service/lease_service.h"

#include <algorithm>
#include <string>

#include "kvsm/api/lease.pb.h"
#include "kvsm/permission.h"

namespace lockstep::server {

using kvsm::CommandKind;

namespace {

// One stream may have this many unanswered keep-alives.
constexpr size_t kUnansweredMax = 65'536;
// Clients count a TTL from the answer's arrival, and the log counts it from the proposal. A lease is therefore renewed
// once more if its answer has taken this long.
constexpr int64_t kLateAnswerMicros = 250'000;

// Requires: no command is half applied.
void TellTimeToLive(ServiceContext& context, const etcdserverpb::LeaseTimeToLiveRequest& request,
                    const std::shared_ptr<ServiceCall>& call) {
  using Response = etcdserverpb::LeaseTimeToLiveResponse;
  const kvsm::Machine& keys = context.keys();
  const kvsm::Lease* const lease = keys.FindLease(request.id());
  Response response;
  response.set_id(request.id());
  response.set_ttl(-1);
  if (lease != nullptr) {
    // The leader knows the time better than its log.
    const int64_t now = std::max(keys.log_millis(), context.log_clock.Millis(context.consensus->state()));
    response.set_ttl(std::max<int64_t>(0, (lease->deadline_millis - now) / 1000));
    response.set_grantedttl(lease->ttl_seconds);
  }
  if (lease == nullptr || !request.keys()) return call->Reply(keys.revision(), response);
  const kvsm::Error denied = keys.auth().MayReadAll(context.access.Of(*call), lease->keys);
  if (denied != kvsm::Error::kNone) return Refuse(*call, denied);
  const auto reader = std::make_shared<kvsm::LeaseKeys>(keys.leases(), request.id());
  const auto step = [=, &context, &keys, revision = keys.revision()](const kvsm::Slice& slice, Draft& draft) {
    if (reader->is_lost()) {
      context.WhenWhole([=, &context] { TellTimeToLive(context, request, call); });
      return false;
    }
    const auto add = [&draft](std::string_view key) { draft.AppendField(Response::kKeysFieldNumber, key); };
    const bool has_more = reader->Read(slice, keys.work(), add);
    if (draft.bytes() > context.responses.limit()) {
      call->Finish(context.responses.TooLarge());
      return false;
    }
    if (has_more) return true;
    call->Reply(revision, response, std::move(draft));
    return false;
  };
  context.responses.Build({.keys = context.machine.state(), .call = call, .step = step});
}

// The same.
void TellLeases(ServiceContext& context, const std::shared_ptr<ServiceCall>& call) {
  const kvsm::Machine& keys = context.keys();
  // As in etcd, a lease of closed keys is as closed as they are, and the list is whole or refused.
  if (const kvsm::Asker asker = context.access.Of(*call); keys.auth().IsRoot(asker) != kvsm::Error::kNone) {
    for (const auto& [id, lease] : keys.leases().all()) {
      const kvsm::Error denied = keys.auth().MayReadAll(asker, lease.keys);
      if (denied != kvsm::Error::kNone) return Refuse(*call, denied);
    }
  }
  // The one that ends first comes first.
  const auto sorted = std::make_shared<absl::btree_set<std::pair<int64_t, kvsm::LeaseId>>>();
  auto step = [&keys, call, revision = keys.revision(), frozen = keys.leases().Freeze(), sorted](
                  const kvsm::Slice& slice, Draft& draft) mutable {
    constexpr size_t kSortedLeaseBytes = 32;
    while (const kvsm::LeaseTerm* const lease = frozen.Next()) {
      keys.work().Spend(1);
      sorted->emplace(lease->deadline_millis, lease->id);
      draft.Hold(sorted->size() * kSortedLeaseBytes);
      if (slice.is_over()) return true;
    }
    for (etcdserverpb::LeaseStatus lease; !sorted->empty(); sorted->erase(sorted->begin())) {
      draft.Hold(sorted->size() * kSortedLeaseBytes);
      if (slice.is_over()) return true;
      keys.work().Spend(1);
      lease.set_id(sorted->begin()->second);
      draft.AppendField(etcdserverpb::LeaseLeasesResponse::kLeasesFieldNumber, lease);
    }
    call->Reply(revision, std::move(draft));
    return false;
  };
  context.responses.Build({.keys = context.machine.state(), .call = call, .step = std::move(step)});
}

}  // namespace

class LeaseService::KeepAliveStream final : public RpcStream {
 public:
  KeepAliveStream(LeaseService& service, Call call)
      : service_(service), keeper_(std::make_shared<Keeper>(Keeper{std::move(call)})) {}
  void OnMessage(std::string_view message) override {
    etcdserverpb::LeaseKeepAliveRequest request;
    if (ParseRequest(message, request, *keeper_->call)) service_.KeepAlive(request.id(), keeper_);
  }
  // What was asked before is still answered.
  void OnHalfClosed() override {
    keeper_->half_closed = true;
    if (keeper_->open == 0) keeper_->call->Finish({});
  }
  void OnEnded() override {}

 private:
  LeaseService& service_;
  const std::shared_ptr<Keeper> keeper_;
};

void LeaseService::Register(ServiceMethods& methods) {
  const auto add = [&](const char* name, void (LeaseService::*method)(std::string_view, Call)) {
    methods.Add(
        std::string("/etcdserverpb.Lease/") + name,
        ServiceUnary([this, method](std::string_view bytes, Call call) { (this->*method)(bytes, std::move(call)); }));
  };
  add("LeaseGrant", &LeaseService::Grant);
  add("LeaseRevoke", &LeaseService::Revoke);
  add("LeaseTimeToLive", &LeaseService::TimeToLive);
  add("LeaseLeases", &LeaseService::List);
  methods.Add("/etcdserverpb.Lease/LeaseKeepAlive", ServiceBegin([this](Call call) -> std::unique_ptr<RpcStream> {
                return std::make_unique<KeepAliveStream>(*this, std::move(call));
              }));
}

void LeaseService::Grant(std::string_view bytes, Call call) {
  etcdserverpb::LeaseGrantRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (!context_.quota.AdmitsMetadata(call, 0)) return;
  request.set_ttl(std::max(request.ttl(), context_.options.lease_ttl_min_seconds));
  if (request.id() == 0) request.set_id(context_.lease_ids.Next());
  const int64_t begin = context_.clock.ReadMonotonic().micros;
  const auto told = [this, call, begin, id = request.id()](const RpcStatus& status, const kvsm::Reply& reply,
                                                           const runtime::SharedBytes&) {
    if (!status.ok()) return call->Finish(status);
    if (context_.clock.ReadMonotonic().micros - begin >= kLateAnswerMicros) Enqueue({id});
    call->Reply(reply.revision, reply.body);
  };
  context_.submitter.SubmitFor(call, context_.access.Of(*call), CommandKind::kLeaseGrant, request.SerializeAsString(),
                               told);
}

void LeaseService::Revoke(std::string_view bytes, Call call) {
  etcdserverpb::LeaseRevokeRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  context_.submitter.SubmitFor(
      call, context_.access.Of(*call), CommandKind::kLeaseRevoke, bytes,
      [this, call](const RpcStatus& status, const kvsm::Reply& reply, const runtime::SharedBytes&) {
        if (!status.ok()) return call->Finish(status);
        call->Reply(reply.revision);
      });
}

void LeaseService::TimeToLive(std::string_view bytes, Call call) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const auto answer = [this, call, request] { TellTimeToLive(context_, request, call); };
  context_.WhenFresh(call, [this, answer] { context_.WhenWhole(answer); });
}

void LeaseService::List(std::string_view bytes, Call call) {
  etcdserverpb::LeaseLeasesRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const auto answer = [this, call] { TellLeases(context_, call); };
  context_.WhenFresh(call, [this, answer] { context_.WhenWhole(answer); });
}

void LeaseService::KeepAlive(int64_t lease, const std::shared_ptr<Keeper>& keeper) {
  const kvsm::Asker asker = context_.access.Of(*keeper->call);
  const kvsm::Error denied = kvsm::PermitRevoke(context_.keys().auth(), context_.keys().leases(), asker, lease);
  if (denied != kvsm::Error::kNone) return Refuse(*keeper->call, denied);
  if (keeper->open >= kUnansweredMax)
    return keeper->call->Finish(Overloaded("too many renewals of this stream are unanswered"));
  ++keeper->open;
  Enqueue({lease, keeper});
}

void LeaseService::Enqueue(Renewal renewal) {
  if (renewal.is_awaited() && renewal.keeper->call->ended()) return;
  context_.renewals.OnReceived(renewal.lease);
  keep_.push_back(std::move(renewal));
  if (!flush_.is_set()) flush_.Set(0, [this] { Flush(); });
}

void LeaseService::Flush() {
  Kept kept = std::exchange(keep_, {});
  if (const size_t kept_max = context_.options.Threshold(kRenewalsPerCommandMax); kept.size() > kept_max) {
    const auto rest = kept.begin() + static_cast<ptrdiff_t>(kept_max);
    keep_.assign(std::make_move_iterator(rest), std::make_move_iterator(kept.end()));
    kept.resize(kept_max);
    flush_.Set(0, [this] { Flush(); });
  }
  const size_t unawaited = std::ranges::stable_partition(kept, &Renewal::keeps_client_waiting).size();
  const auto asked = std::make_shared<const Kept>(std::move(kept));
  std::vector<int64_t> leases;
  for (const Renewal& renewal : *asked) leases.push_back(renewal.lease);
  const int64_t begin = context_.clock.ReadMonotonic().micros;
  const auto told = [this, asked, begin](const RpcStatus& status, const kvsm::Reply& reply) {
    kvsm::proto::KeepAliveReply ttls;
    const bool good = status.ok() && ttls.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size()));
    const bool has_lost_leader = !status.ok() && (status == EtcdStatusOf(RequestError::kLeaderFailed) ||
                                                  status == EtcdStatusOf(RequestError::kLeaderChanged));
    const int64_t age_micros = context_.clock.ReadMonotonic().micros - begin;
    for (size_t i = 0; i < asked->size(); ++i) {
      const Renewal& renewal = (*asked)[i];
      if (!renewal.is_awaited()) continue;
      if (has_lost_leader) {
        Enqueue(renewal);
      } else if (good && static_cast<int>(i) < ttls.ttl_seconds_size()) {
        Answer(renewal, reply.revision, ttls.ttl_seconds(static_cast<int>(i)), age_micros);
      } else {
        renewal.keeper->call->Finish(status.ok() ? RpcStatus{RpcCode::kInternal, "a reply that no machine gives"}
                                                 : status);
      }
    }
  };
  context_.submitter.Submit({}, CommandKind::kKeepAlive, EncodeRenewals(leases, unawaited), told);
}

// The answer leaves out the whole seconds that have passed, in case the next renewal fails.
void LeaseService::Answer(const Renewal& renewal, int64_t revision, int64_t ttl_seconds, int64_t age_micros) {
  if (ttl_seconds <= 0 || age_micros < kLateAnswerMicros) return Reply(renewal, revision, ttl_seconds);
  const int64_t left_seconds = ttl_seconds - age_micros / 1'000'000;
  if (left_seconds < ttl_seconds && renewal.is_answered == nullptr) {
    // After a hiccup, a second attempt soon gives the whole TTL. On slow disks, the client must not wait for it.
    const Renewal second{renewal.lease, renewal.keeper, std::make_shared<bool>(false), left_seconds > 0};
    if (second.has_fallback)
      context_.scheduler.RunAfter(kLateAnswerMicros, lifetime_.Guard([=] { Reply(second, revision, left_seconds); }));
    return Enqueue(second);
  }
  if (left_seconds <= 0) return Refuse(*renewal.keeper->call, kvsm::Error::kTimeout);
  if (!renewal.keeper->call->ended()) Enqueue({renewal.lease});
  Reply(renewal, revision, left_seconds);
}

void LeaseService::Reply(const Renewal& renewal, int64_t revision, int64_t ttl_seconds) {
  if (renewal.is_answered != nullptr && std::exchange(*renewal.is_answered, true)) return;
  Keeper& keeper = *renewal.keeper;
  etcdserverpb::LeaseKeepAliveResponse response;
  response.set_id(renewal.lease);
  response.set_ttl(ttl_seconds);
  if (ttl_seconds <= 0) keeper.call->OnRefused(StatusOf(kvsm::Error::kLeaseNotFound));
  keeper.call->Send(revision, response);
  if (--keeper.open == 0 && keeper.half_closed) keeper.call->Finish({});
}

}  // namespace lockstep::server
