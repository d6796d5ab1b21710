#include "server/etcd/service/line.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "server/etcd/service/line_search.h"

namespace lockstep::server {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;
using kvsm::CommandKind;
using kvsm::Error;

constexpr int64_t kLookMicros = 200'000;
constexpr uint64_t kLooksAtOnce = 1000;
constexpr int64_t kOwnLeaseSeconds = 60;
constexpr int kRetriesMax = 3;

bool IsTransient(const RpcStatus& status) {
  return (status.code == RpcCode::kUnavailable && status != StatusOf(Error::kStopped)) ||
         status.code == RpcCode::kDeadlineExceeded;
}

Compare CreatedAt(const std::string& key, kvsm::Revision revision) {
  Compare compare;
  compare.set_key(key);
  compare.set_target(Compare::CREATE);
  compare.set_create_revision(revision);
  return compare;
}

// Returns a request for the oldest key below `prefix`.
RangeRequest FirstBelow(const std::string& prefix) {
  RangeRequest request;
  request.set_key(prefix);
  request.set_range_end(Line::EndOf(prefix));
  request.set_sort_target(RangeRequest::CREATE);
  request.set_sort_order(RangeRequest::ASCEND);
  request.set_limit(1);
  return request;
}

}  // namespace

std::string Line::EndOf(const std::string& prefix) {
  std::string end = prefix;
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return std::string(1, '\0');
  end.back() = static_cast<char>(end.back() + 1);
  return end;
}

Error Line::MayRead(const kvsm::Machine& keys, const kvsm::Asker& asker, const std::string& prefix) {
  return keys.auth().MayRead(asker, kvsm::KeyRange::Of(prefix, EndOf(prefix)));
}

void Line::ScanSoon(ServiceContext& context, std::function<bool()> scan) {
  if (!context.turns.Now().is_over() && context.turns.FromCache(std::ref(scan))) return;
  context.turns.Later([scan = std::move(scan)](const kvsm::Slice&) { return !scan(); });
}

// One that waits, from its entry to its turn.
class Line::Waiter final : public WatchSink, public std::enable_shared_from_this<Waiter> {
 public:
  Waiter(Line& line, uint64_t number, std::string prefix, std::string value, std::shared_ptr<RpcControl> call,
         Done done)
      : line_(line),
        number_(number),
        prefix_(std::move(prefix)),
        value_(std::move(value)),
        call_(std::move(call)),
        asker_(line.context_.access.Of(*call_)),
        done_(std::move(done)) {}

  void Begin(int64_t lease);
  // Gives the place up, if the call has ended.
  void Look();

  bool Accepts(uint64_t /*bytes*/) const override { return true; }
  void OnEvents(Watch&, const std::vector<EncodedEvent>&, kvsm::Revision, bool) override { Later(); }
  void OnCompacted(Watch&, kvsm::Revision) override { Later(); }

 private:
  // A Standing is what the store says about this waiter's place.
  struct Standing {
    kvsm::Revision written = 0;  // The key was last written at this revision, or 0 if it is gone.
    bool was_withdrawn = false;
    Error error = Error::kNone;
    std::optional<mvccpb::KeyValue> before{};  // This is the key that directly precedes the waiter's.
  };

  ServiceContext& context() const { return line_.context_; }
  void Take();
  void OnTaken(const kvsm::Reply& reply);
  void Pin();
  void AddClaim(etcdserverpb::RequestOp& op) const;
  bool WasWithdrawn();
  void AwaitTurn();
  // Returns false if it has missed the cache, and has done nothing.
  bool CheckTurn();
  Standing ReadStanding();
  void ActOn(const Standing& standing);
  void Later();
  void EndWatch();
  void GiveUp();
  bool PassClaimOn();
  // Repeats `step` if `status` is transient and a quorum answers. Ending the call while the outcome of its write is
  // unknown could leave a claim that blocks the line.
  void Retry(const RpcStatus& status, void (Waiter::*step)());
  void End(const RpcStatus& status);

  Line& line_;
  const std::shared_ptr<void> presence_ = line_.presence_;
  const uint64_t number_;
  const std::string prefix_;
  const std::string value_;
  const std::shared_ptr<RpcControl> call_;
  const kvsm::Asker asker_;
  Done done_;
  LineSearch search_{prefix_, EndOf(prefix_)};
  Place place_;
  kvsm::Revision claim_ = 0;  // Holds the revision of this call's claim, or 0 while it has none.
  bool is_pinned_ = false;
  std::vector<Watch*> watches_;
  int retries_ = 0;
  bool checks_ = false;
  bool ended_ = false;
};

void Line::Enter(const std::string& name, const std::string& value, int64_t lease, std::shared_ptr<RpcControl> call,
                 Done done) {
  // The waiter and its transaction hold further copies.
  const int64_t bytes = kvsm::BytesOf({name, value});
  if (!context_.quota.Admits(call, bytes, /*copied_bytes=*/3 * bytes)) return;
  call->OnLasting();
  const uint64_t number = ++last_waiter_;
  auto waiter = std::make_shared<Waiter>(*this, number, PrefixOf(name), value, std::move(call), std::move(done));
  waiters_[number] = waiter;
  if (!look_.is_set()) look_.Set(kLookMicros, [this] { Look(0); });
  waiter->Begin(lease);
  waiter->Look();  // The call may have been refused.
}

void Line::Dismiss() {
  dismisses_ = true;
  Look(0);
}

void Line::Look(uint64_t last) {
  for (uint64_t left = context_.options.Threshold(kLooksAtOnce); left > 0; --left) {
    const auto at = waiters_.upper_bound(last);
    if (at == waiters_.end()) {
      if (!waiters_.empty()) look_.Set(kLookMicros, [this] { Look(0); });
      return;
    }
    last = at->first;
    const std::shared_ptr<Waiter> waiter = at->second;
    waiter->Look();
  }
  look_.Set(0, [this, last] { Look(last); });
}

void Line::Waiter::Begin(int64_t lease) {
  place_.lease = lease;
  if (lease != 0) return Take();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(kOwnLeaseSeconds);
  grant.set_id(context().lease_ids.Next());
  context().submitter.SubmitFor(call_, asker_, CommandKind::kLeaseGrant, grant.SerializeAsString(),
                                [self = shared_from_this()](const RpcStatus& status, const kvsm::Reply& reply) {
                                  etcdserverpb::LeaseGrantResponse granted;
                                  if (!status.ok()) return self->End(status);
                                  granted.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size()));
                                  self->place_.lease = granted.id();
                                  self->Take();
                                });
}

void Line::Waiter::AddClaim(etcdserverpb::RequestOp& op) const {
  auto& put = *op.mutable_request_put();
  put.set_key(place_.key);
  put.set_value(value_);
  put.set_lease(place_.lease);
}

void Line::Waiter::Take() {
  if (ended_) return;
  place_.key = prefix_ + absl::StrCat(absl::Hex(static_cast<uint64_t>(place_.lease)));
  line_.by_key_.emplace(place_.key, number_);
  claim_ = 0;
  is_pinned_ = false;
  TxnRequest txn;
  TxnRequest& look = *txn.add_success()->mutable_request_txn();
  AddClaim(*txn.add_success());
  *look.add_compare() = CreatedAt(place_.key, 0);
  RangeRequest& own = *look.add_failure()->mutable_request_range();
  own.set_key(place_.key);
  own.set_keys_only(true);
  RangeRequest& first = *look.add_failure()->mutable_request_range();
  first = FirstBelow(prefix_);
  first.set_keys_only(true);
  context().submitter.SubmitFor(call_, asker_, CommandKind::kTxn, txn.SerializeAsString(),
                                [self = shared_from_this()](const RpcStatus& status, const kvsm::Reply& reply) {
                                  if (!status.ok()) return self->Retry(status, &Waiter::Take);
                                  self->OnTaken(reply);
                                });
}

void Line::Waiter::OnTaken(const kvsm::Reply& reply) {
  etcdserverpb::TxnResponse response;
  response.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size()));
  claim_ = place_.created = reply.revision;
  if (const auto& look = response.responses(0).response_txn(); !look.succeeded()) {
    // The lease has a place here already.
    place_.created = look.responses(0).response_range().kvs(0).create_revision();
    is_pinned_ = look.responses(1).response_range().kvs(0).key() == place_.key;
  }
  AwaitTurn();
}

// Claims the key again, now that it is first in line. If the key has been deleted meanwhile, CheckTurn notices.
void Line::Waiter::Pin() {
  if (ended_) return;
  TxnRequest txn;
  *txn.add_compare() = CreatedAt(place_.key, place_.created);
  AddClaim(*txn.add_success());
  context().submitter.Submit(asker_, CommandKind::kTxn, txn.SerializeAsString(),
                             [self = shared_from_this()](const RpcStatus& status, const kvsm::Reply&) {
                               if (!status.ok()) return self->Retry(status, &Waiter::Pin);
                               self->is_pinned_ = true;
                               self->AwaitTurn();
                             });
}

void Line::Waiter::AwaitTurn() {
  if (ended_) return GiveUp();
  context().reads.Await([self = shared_from_this()](const RpcStatus& status) {
    if (!status.ok()) return self->End(status);
    ScanSoon(self->context(), [self] { return self->CheckTurn(); });
  });
}

bool Line::Waiter::CheckTurn() {
  if (ended_) return true;
  Standing standing;
  if (!kvsm::CacheMisses::Attempt(context().keys().work(), [&] { standing = ReadStanding(); })) return false;
  ActOn(standing);
  return true;
}

Line::Waiter::Standing Line::Waiter::ReadStanding() {
  const kvsm::Machine& keys = context().keys();
  Standing standing{.error = MayRead(keys, asker_, prefix_)};
  if (standing.error != Error::kNone) return standing;
  kvsm::VersionView own;
  if (!keys.Find(place_.key, kvsm::kNewest, own) || own.create_revision != place_.created) {
    return {.was_withdrawn = !call_->ended() && WasWithdrawn()};
  }
  standing.written = own.mod_revision;
  if (keys.HasAlarm(etcdserverpb::CORRUPT)) return {.error = Error::kCorrupt};
  standing.before = search_.FindBefore(keys, place_.created);
  return standing;
}

void Line::Waiter::ActOn(const Standing& standing) {
  if (standing.error != Error::kNone) return End(StatusOf(standing.error));
  if (standing.was_withdrawn) return Take();
  if (standing.written == 0) return End({RpcCode::kUnknown, "mutex: session is expired"});
  const kvsm::Revision own_written = standing.written;
  if (!standing.before.has_value()) {
    const bool is_sole_writer = claim_ == place_.created && own_written == claim_;
    if (call_->ended()) return End({RpcCode::kCancelled, ""});
    return is_pinned_ || is_sole_writer ? End({}) : Pin();
  }
  if (line_.dismisses_) return End(StatusOf(Error::kStopped));
  for (const std::string& key : {standing.before->key(), place_.key}) {
    WatchWish wish;
    wish.key = key;
    wish.puts = false;
    watches_.push_back(line_.hub_.Begin(std::move(wish), *this));
  }
}

// Returns true if the key, which is gone, was last claimed by another call that did not pin it. Nobody can then have
// held and released it, so that call's clean-up has deleted it.
bool Line::Waiter::WasWithdrawn() {
  const kvsm::Machine& keys = context().keys();
  kvsm::VersionView own;
  // A compaction may have removed the evidence. Claiming again is safe, because the call could have arrived later.
  if (keys.compact_revision() > claim_ && !keys.Find(place_.key, keys.compact_revision(), own)) return true;
  kvsm::Revision written = claim_;
  // This is a binary search for the last revision at which the key existed.
  for (kvsm::Revision low = std::max(claim_, keys.compact_revision()), high = keys.revision(); low < high;) {
    const kvsm::Revision middle = low + (high - low) / 2;
    if (keys.Find(place_.key, middle, own) && own.create_revision == place_.created) {
      written = own.mod_revision;
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  if (written == claim_) return false;
  const std::optional<mvccpb::KeyValue> first = search_.FindFirstAt(keys, written);
  return !first.has_value() || first->key() != place_.key;
}

// Not within the hub's call.
void Line::Waiter::Later() {
  if (std::exchange(checks_, true)) return;
  context().scheduler.RunAfter(0, [self = shared_from_this()] {
    self->checks_ = false;
    self->EndWatch();
    self->AwaitTurn();
  });
}

void Line::Waiter::EndWatch() {
  for (Watch* const watch : std::exchange(watches_, {})) line_.hub_.End(watch);
}

void Line::Waiter::Look() {
  if (!ended_ && call_->ended()) End({RpcCode::kCancelled, ""});
  if (line_.dismisses_ && !watches_.empty()) End(StatusOf(Error::kStopped));
}

// Leaves the claim to another call of this member that waits with the same key, which thus keeps its place in line.
// Returns false if there is no such call.
bool Line::Waiter::PassClaimOn() {
  const auto& by_key = line_.by_key_;
  for (auto at = by_key.lower_bound({place_.key, 0}); at != by_key.end() && at->first == place_.key; ++at) {
    Waiter& other = *line_.waiters_.at(at->second);
    if (other.claim_ == 0 || other.place_.created != place_.created) continue;
    other.claim_ = std::max(other.claim_, claim_);
    return true;
  }
  return false;
}

void Line::Waiter::GiveUp() {
  if (claim_ == 0 || is_pinned_ || PassClaimOn()) return;
  TxnRequest txn;
  Compare& is_last_write = *txn.add_compare();
  is_last_write.set_key(place_.key);
  is_last_write.set_target(Compare::MOD);
  is_last_write.set_mod_revision(claim_);
  txn.add_success()->mutable_request_delete_range()->set_key(place_.key);
  // Also if the client may not write there any more.
  context().submitter.Submit(context().access.Own(), CommandKind::kTxn, txn.SerializeAsString(),
                             [self = shared_from_this()](const RpcStatus& status, const kvsm::Reply&) {
                               if (!IsTransient(status)) return;
                               self->context().scheduler.RunAfter(kLookMicros, [self] { self->GiveUp(); });
                             });
}

void Line::Waiter::Retry(const RpcStatus& status, void (Waiter::*step)()) {
  if (!IsTransient(status) || call_->ended() || ++retries_ > kRetriesMax) return End(status);
  context().reads.Await([self = shared_from_this(), status, step](const RpcStatus& read) {
    read.ok() ? (*self.*step)() : self->End(status);
  });
}

void Line::Waiter::End(const RpcStatus& status) {
  if (std::exchange(ended_, true)) return;
  EndWatch();
  line_.by_key_.erase({place_.key, number_});
  if (!status.ok() || call_->ended()) GiveUp();
  done_(status, place_, context().keys().revision());
  line_.waiters_.erase(number_);
}

}  // namespace lockstep::server
