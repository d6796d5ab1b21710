#include "server/etcd/service/lock_service.h"

#include <optional>
#include <utility>
#include <vector>

#include "kvsm/api/lock.pb.h"
#include "server/etcd/service/composed_response.h"
#include "server/etcd/service/line_search.h"

namespace lockstep::server {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::TxnRequest;
using kvsm::CommandKind;
using v3electionpb::LeaderKey;

const RpcStatus kNotElected = {RpcCode::kUnknown, "election: not leader"};
const RpcStatus kNobodyElected = {RpcCode::kUnknown, "election: no leader"};
const RpcStatus kNoLeaderGiven = {RpcCode::kUnknown, "\"leader\" field must be provided"};

// A transaction that does something only as long as this leadership lasts.
TxnRequest WhileLeading(const LeaderKey& leader) {
  TxnRequest txn;
  Compare& compare = *txn.add_compare();
  compare.set_key(leader.key());
  compare.set_target(Compare::CREATE);
  compare.set_create_revision(leader.rev());
  return txn;
}

bool Succeeded(const kvsm::Reply& reply) {
  etcdserverpb::TxnResponse response;
  return response.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size())) && response.succeeded();
}

}  // namespace

// Tells one stream who is elected, and what those say, in order.
class LockService::Observer final : public WatchSink, public std::enable_shared_from_this<Observer> {
 public:
  Observer(ServiceContext& context, WatchHub& hub, std::string name, Call call)
      : context_(context),
        hub_(hub),
        prefix_(Line::PrefixOf(name)),
        call_(std::move(call)),
        asker_(context.access.Of(*call_)) {}

  void Begin() {
    context_.reads.Await([self = shared_from_this()](const RpcStatus& status) {
      if (self->closed_) return;
      if (!status.ok()) return self->call_->Finish(status);
      self->RestartSoon();
    });
  }
  void Close() {
    closed_ = true;
    context_.scheduler.RunAfter(0, [self = shared_from_this()] { self->EndWatch(); });
  }

  void OnProgress() {
    if (!std::exchange(awaits_room_, false)) return;
    context_.scheduler.RunAfter(0, [self = shared_from_this()] { self->RestartSoon(); });
  }

  bool Accepts(uint64_t /*bytes*/) const override {
    return call_->unsent_bytes() < context_.options.watch_unsent_bytes_max;
  }
  void OnEvents(Watch& watch, const std::vector<EncodedEvent>& events, kvsm::Revision revision, bool) override {
    for (const EncodedEvent& bytes : events) {
      mvccpb::Event event;
      if (is_restarting_ || !event.ParseFromString(*bytes)) continue;
      const bool is_elected = !elected_.empty() && event.kv().key() == elected_;
      if (event.type() == mvccpb::Event::PUT) {
        if (is_elected || elected_.empty()) Tell(event.kv(), revision);
      } else if (is_elected) {
        // The hub delivers events that were compacted a moment ago, but the successor at that revision cannot be read.
        const kvsm::Revision compacted = context_.keys().compact_revision();
        if (event.kv().mod_revision() < compacted) return OnCompacted(watch, compacted);
        // Reading the disk for each past leader could take for ever, so a miss goes on with the present one, as etcd
        // does.
        if (!Follow(event.kv().mod_revision(), revision)) return RestartLater();
      }
    }
  }
  void OnCompacted(Watch&, kvsm::Revision) override { RestartLater(); }

 private:
  void RestartLater() {
    if (std::exchange(is_restarting_, true)) return;
    context_.scheduler.RunAfter(0, [self = shared_from_this()] { self->RestartSoon(); });
  }
  void RestartSoon() {
    Line::ScanSoon(context_, [self = shared_from_this()] { return self->closed_ || self->Restart(); });
  }
  // Returns false if it has missed the cache.
  bool Restart() {
    is_restarting_ = false;
    EndWatch();
    awaits_room_ = !Accepts(0);
    if (awaits_room_) return true;
    const kvsm::Machine& keys = context_.keys();
    std::optional<mvccpb::KeyValue> first;
    if (!kvsm::CacheMisses::Attempt(keys.work(), [&] { first = search_.FindFirst(keys); })) return false;
    const kvsm::Revision at = first.has_value() ? keys.revision() : search_.revision();
    search_.Reset();
    elected_.clear();
    if (first.has_value()) Tell(*first, at);
    WatchWish wish;
    wish.key = prefix_;
    wish.range_end = Line::EndOf(prefix_);
    wish.first = at + 1;
    watch_ = hub_.Begin(std::move(wish), *this);
    return true;
  }
  void EndWatch() {
    if (watch_ != nullptr) hub_.End(std::exchange(watch_, nullptr));
  }
  // Tells of whoever is the first as of `at`. Returns false if it has missed the cache.
  bool Follow(kvsm::Revision at, kvsm::Revision revision) {
    elected_.clear();
    const kvsm::Machine& keys = context_.keys();
    std::optional<mvccpb::KeyValue> first;
    LineSearch search(prefix_, Line::EndOf(prefix_));
    if (!kvsm::CacheMisses::Attempt(keys.work(), [&] { first = search.FindFirstAt(keys, at); })) return false;
    if (first.has_value()) Tell(*first, revision);
    return true;
  }
  void Tell(const mvccpb::KeyValue& pair, kvsm::Revision revision) {
    const kvsm::Error denied = Line::MayRead(context_.keys(), asker_, prefix_);
    if (denied != kvsm::Error::kNone) return Refuse(*call_, denied);
    elected_ = pair.key();
    Draft draft = context_.responses.DraftStreamed();
    draft.AppendField(v3electionpb::LeaderResponse::kKvFieldNumber, pair);
    call_->Send(revision, std::move(draft));
  }

  ServiceContext& context_;
  WatchHub& hub_;
  const std::string prefix_;
  const Call call_;
  const kvsm::Asker asker_;
  LineSearch search_{prefix_, Line::EndOf(prefix_)};  // Only Restart uses it.
  std::string elected_;
  Watch* watch_ = nullptr;
  bool is_restarting_ = false;
  bool awaits_room_ = false;
  bool closed_ = false;
};

class LockService::ObserveStream final : public RpcStream {
 public:
  ObserveStream(LockService& service, Call call) : service_(service), call_(std::move(call)) {}
  ~ObserveStream() override { OnEnded(); }
  void OnMessage(std::string_view message) override {
    v3electionpb::LeaderRequest request;
    if (observer_ != nullptr || !ParseRequest(message, request, *call_)) return;
    observer_ = std::make_shared<Observer>(service_.context_, service_.hub_, request.name(), call_);
    observer_->Begin();
  }
  void OnHalfClosed() override {}
  void OnProgress() override {
    if (observer_ != nullptr) observer_->OnProgress();
    service_.hub_.Resume();
  }
  void OnEnded() override {
    if (observer_ != nullptr) std::exchange(observer_, nullptr)->Close();
  }

 private:
  LockService& service_;
  const Call call_;
  std::shared_ptr<Observer> observer_;
};

void LockService::Register(ServiceMethods& methods) {
  const auto add = [&](const char* name, void (LockService::*method)(std::string_view, Call)) {
    methods.Add(name, ServiceUnary([this, method](std::string_view bytes, Call call) {
                  (this->*method)(bytes, std::move(call));
                }));
  };
  add("/v3lockpb.Lock/Lock", &LockService::Lock);
  add("/v3lockpb.Lock/Unlock", &LockService::Unlock);
  add("/v3electionpb.Election/Campaign", &LockService::Campaign);
  add("/v3electionpb.Election/Proclaim", &LockService::Proclaim);
  add("/v3electionpb.Election/Leader", &LockService::Leader);
  add("/v3electionpb.Election/Resign", &LockService::Resign);
  methods.Add("/v3electionpb.Election/Observe", ServiceBegin([this](Call call) -> std::unique_ptr<RpcStream> {
                return std::make_unique<ObserveStream>(*this, std::move(call));
              }));
}

void LockService::Lock(std::string_view bytes, Call call) {
  v3lockpb::LockRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  line_.Enter(request.name(), "", request.lease(), call,
              [this, call](const RpcStatus& status, const Place& place, kvsm::Revision revision) {
                if (!status.ok()) return call->Finish(status);
                v3lockpb::LockResponse response;
                response.set_key(place.key);
                call->Reply(revision, response);
              });
}

void LockService::Unlock(std::string_view bytes, Call call) {
  v3lockpb::UnlockRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (request.key().empty()) return Refuse(*call, kvsm::Error::kEmptyKey);
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key(request.key());
  context_.submitter.SubmitFor(call, context_.access.Of(*call), CommandKind::kDeleteRange, deletion.SerializeAsString(),
                               [this, call](const RpcStatus& status, const kvsm::Reply& reply) {
                                 if (!status.ok()) return call->Finish(status);
                                 call->Reply(reply.revision);
                               });
}

void LockService::Campaign(std::string_view bytes, Call call) {
  v3electionpb::CampaignRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  line_.Enter(
      request.name(), request.value(), request.lease(), call,
      [this, call, name = request.name()](const RpcStatus& status, const Place& place, kvsm::Revision revision) {
        if (!status.ok()) return call->Finish(status);
        v3electionpb::CampaignResponse response;
        LeaderKey& leader = *response.mutable_leader();
        leader.set_name(name);
        leader.set_key(place.key);
        leader.set_rev(place.created);
        leader.set_lease(place.lease);
        call->Reply(revision, response);
      });
}

void LockService::Proclaim(std::string_view bytes, Call call) {
  v3electionpb::ProclaimRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (!request.has_leader()) return call->Finish(kNoLeaderGiven);
  if (request.leader().key().empty()) return Refuse(*call, kvsm::Error::kEmptyKey);
  TxnRequest txn = WhileLeading(request.leader());
  auto& put = *txn.add_success()->mutable_request_put();
  put.set_key(request.leader().key());
  put.set_value(request.value());
  put.set_lease(request.leader().lease());
  if (!context_.quota.Admits(call, kvsm::BytesOf({put.key(), put.value()}))) return;
  context_.submitter.SubmitFor(call, context_.access.Of(*call), CommandKind::kTxn, txn.SerializeAsString(),
                               [this, call](const RpcStatus& status, const kvsm::Reply& reply) {
                                 if (!status.ok()) return call->Finish(status);
                                 if (!Succeeded(reply)) return call->Finish(kNotElected);
                                 call->Reply(reply.revision);
                               });
}

void LockService::Leader(std::string_view bytes, Call call) {
  v3electionpb::LeaderRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const std::string prefix = Line::PrefixOf(request.name());
  const auto search = std::make_shared<LineSearch>(prefix, Line::EndOf(prefix));
  const Compose compose = [this, call, prefix, search](Draft& draft) {
    const kvsm::Asker asker = context_.access.Of(*call);
    const kvsm::Error denied = Line::MayRead(context_.keys(), asker, prefix);
    if (denied != kvsm::Error::kNone) return Refuse(*call, denied);
    std::optional<mvccpb::KeyValue> first = search->FindFirst(context_.keys());
    if (!first.has_value()) return call->Finish(kNobodyElected);
    v3electionpb::LeaderResponse response;
    *response.mutable_kv() = *std::move(first);
    draft.Append(response);
  };
  const auto reply = [this, call, compose, search] {
    if (!kvsm::CacheMisses::Attempt(context_.keys().work(), [&] { search->FindFirst(context_.keys()); })) return false;
    ReplyWith(context_, call, compose);
    return true;
  };
  context_.WhenFresh(call, [this, reply] { Line::ScanSoon(context_, reply); });
}

void LockService::Resign(std::string_view bytes, Call call) {
  v3electionpb::ResignRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (!request.has_leader()) return call->Finish(kNoLeaderGiven);
  if (request.leader().key().empty()) return Refuse(*call, kvsm::Error::kEmptyKey);
  TxnRequest txn = WhileLeading(request.leader());
  txn.add_success()->mutable_request_delete_range()->set_key(request.leader().key());
  context_.submitter.SubmitFor(call, context_.access.Of(*call), CommandKind::kTxn, txn.SerializeAsString(),
                               [this, call](const RpcStatus& status, const kvsm::Reply& reply) {
                                 if (!status.ok()) return call->Finish(status);
                                 call->Reply(reply.revision);
                               });
}

}  // namespace lockstep::server
