#include "server/kv/contender.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/kv/operations.h"

namespace lockstep::kv::internal {
namespace {

constexpr int64_t kDeleteRetryMicros = 250'000;

KeyRange KeysOfLock(const std::string& name) { return KeyRange::Prefix(name + "/"); }

// Returns true if the lock's keys must be read again after a watch has ended with status `watched`. That is so if the
// watch saw an event, or missed events because they were compacted.
bool MayHaveChanged(const absl::Status& watched) { return watched.ok() || absl::IsOutOfRange(watched); }

// Deletes a contender's key, which is never created again. After a failure, it goes on in the background for as long as
// the cluster does not answer or the client keeps the key's lease alive.
void DeleteKey(Caller& caller, const Ownership& owned, int64_t deadline, Done<Empty> done) {
  const auto again = [&caller, owned] { DeleteKey(caller, owned, caller.StepDeadline(), [](const auto&) {}); };
  RepeatableTxn(caller, {.then = {DeleteOp{owned.key}}}, deadline,
                [&caller, again, lease = owned.lease, done = std::move(done)](const Result<TxnResponse>& deleted) {
                  if (deleted.ok()) return done(Empty());
                  if (absl::IsDeadlineExceeded(deleted.status()) || caller.keepers().contains(lease)) {
                    caller.RunLater(kDeleteRetryMicros, again);
                  }
                  done(Failure{deleted.status(), Outcome::kUnknown});
                });
}

}  // namespace

Contender::Contender(Caller& caller, LockRequest request, LeaseEvents events, int64_t deadline,
                     Done<Ownership> acquired)
    : Activity(caller),
      request_(std::move(request)),
      events_(std::move(events)),
      deadline_(deadline),
      acquired_(std::move(acquired)),
      deadline_timer_(caller.scheduler()) {}

void Contender::Start() {
  if (request_.name.empty()) return Abort(absl::InvalidArgumentError("a lock or an election needs a name"));
  ownership_.contender = weak_from_this();
  deadline_timer_.Set(deadline_ - caller_.now(), [this] {
    Abort(absl::DeadlineExceededError(absl::StrCat("'", request_.name, "' could not be acquired in time")));
  });
  if (request_.shared_lease != 0) {
    const auto [keeper, end] = caller_.keepers().equal_range(request_.shared_lease);
    if (keeper == end) {
      return Abort(absl::FailedPreconditionError(
          "LockOptions::lease: this client does not keep that lease alive; call KeepAlive first"));
    }
    shared_keeper_ = keeper->second->shared_from_this();
    subscription_ =
        shared_keeper_->Subscribe({.renewed = [this](int64_t expiry) { events_.renewed(expiry_micros_ = expiry); },
                                   .lost = [this](const absl::Status& why) { Abort(why); }});
  }
  Grant();
}

void Contender::Grant() {
  const int64_t now = caller_.now();
  GrantLease(caller_, request_.ttl_seconds, caller_.StepDeadline(),
             lifetime_.Guard([this, now](const Result<LeaseInfo>& lease) {
               if (!lease.ok()) return OnStepFailed(lease.status(), &Contender::Grant);
               ownership_.lease = own_lease_ = lease->id;
               ownership_.key = absl::StrCat(request_.name, "/", absl::Hex(lease->id));
               if (shared_keeper_ != nullptr) return Enter();
               const auto renewed = [this](int64_t expiry) { events_.renewed(expiry_micros_ = expiry); };
               const auto lost = lease_lifetime_.Guard([this](const absl::Status& why) { OnKeyLost(why); });
               keeper_ = caller_.Spawn<LeaseKeeper>(*lease, now, LeaseEvents{renewed, lost});
               Enter();
             }));
}

void Contender::Enter() {
  const std::string& key = ownership_.key;
  Transaction txn{.when = {Compare::Missing(key)},
                  .then = {PutOp{key, request_.value, {.lease = ownership_.lease}}},
                  .otherwise = {RangeOp{key}}};
  RepeatableTxn(caller_, std::move(txn), caller_.StepDeadline(),
                lease_lifetime_.Guard([this](const Result<TxnResponse>& response) {
                  if (absl::IsNotFound(response.status())) return OnKeyLost(response.status());
                  if (!response.ok()) return OnStepFailed(response.status(), &Contender::Enter);
                  ownership_.token = response->revision;
                  // If an earlier attempt has already created the key, the fencing token is that key's create revision.
                  for (const TxnResponse::OpResponse& op : response->responses) {
                    const auto* const range = std::get_if<RangeResponse>(&op);
                    if (range != nullptr && !range->records.empty())
                      ownership_.token = range->records[0].create_revision;
                  }
                  shared_keeper_ != nullptr ? MoveToSharedLease() : Check();
                }));
}

void Contender::MoveToSharedLease() {
  ownership_.lease = request_.shared_lease;
  must_delete_key_ = true;
  Transaction txn{.when = {ownership_.Guard(), Compare::Lease(ownership_.key, Relation::kEqual, own_lease_)},
                  .then = {PutOp{ownership_.key, request_.value, {.lease = ownership_.lease}}}};
  RepeatableTxn(caller_, std::move(txn), caller_.StepDeadline(),
                lease_lifetime_.Guard([this](const Result<TxnResponse>& response) {
                  if (!response.ok()) return OnStepFailed(response.status(), &Contender::MoveToSharedLease);
                  // If a condition was false, an earlier attempt has moved the key, or Check finds that it is gone.
                  RevokeOwnLease();
                  Check();
                }));
}

void Contender::Check() {
  StopWatching();
  const RangeOp predecessor{KeysOfLock(request_.name),
                            {.limit = 1,
                             .sort_by = SortBy::kCreateRevision,
                             .descending = true,
                             .keys_only = true,
                             .max_create_revision = ownership_.token - 1}};
  Txn(caller_, {.when = {ownership_.Guard()}, .then = {predecessor}}, caller_.StepDeadline(),
      lease_lifetime_.Guard([this](const Result<TxnResponse>& response) {
        response.ok() ? OnChecked(*response) : OnStepFailed(response.status(), &Contender::Check);
      }));
}

void Contender::OnChecked(const TxnResponse& response) {
  if (!response.succeeded) return OnKeyLost(absl::NotFoundError(absl::StrCat(ownership_.key, " has been deleted")));
  const auto* const earlier = response.responses.empty() ? nullptr : std::get_if<RangeResponse>(&response.responses[0]);
  if (earlier == nullptr) return Abort(absl::InternalError("the response to a transaction lacks its range"));
  const bool owns = earlier->records.empty();
  if (!owns && !request_.waits) {
    return Abort(absl::FailedPreconditionError(absl::StrCat("'", request_.name, "' is held by another client")));
  }
  // Check that this contender's lease is still valid, because it may have expired while the response was in transit.
  if (caller_.now() >= expiry_micros_) return OnKeyLost(absl::DeadlineExceededError("the lease has expired"));
  watch_ = AwaitEvent(caller_, owns ? ownership_.key : earlier->records[0].key,
                      {.start_revision = response.revision + 1, .skip_puts = true},
                      watch_lifetime_.Guard(
                          [this](const absl::Status& watched) { MayHaveChanged(watched) ? Check() : Abort(watched); }));
  if (!owns || acquired_ == nullptr) return;
  deadline_timer_.Stop();
  std::exchange(acquired_, nullptr)(ownership_);
}

void Contender::OnStepFailed(const absl::Status& why, void (Contender::*step)()) {
  absl::IsDeadlineExceeded(why) ? (this->*step)() : Abort(why);
}

void Contender::OnKeyLost(const absl::Status& why) {
  if (acquired_ == nullptr) return Abort(why);
  DropLease();
  Grant();
}

void Contender::StopWatching() {
  watch_lifetime_.Renew();
  if (watch_ != nullptr) std::exchange(watch_, nullptr)->Abort(absl::CancelledError("the wait is over"));
}

void Contender::DropLease() {
  StopWatching();
  lease_lifetime_.Renew();
  if (keeper_ != nullptr) std::exchange(keeper_, nullptr)->Abort(absl::CancelledError("the lease is not needed"));
  RevokeOwnLease();
  if (!std::exchange(must_delete_key_, false)) return;
  DeleteKey(caller_, ownership_, caller_.StepDeadline(), [](const Result<Empty>&) {});
}

void Contender::RevokeOwnLease() {
  if (own_lease_ == 0) return;
  RevokeLease(caller_, std::exchange(own_lease_, 0), caller_.StepDeadline(), [](const Result<Empty>&) {});
}

void Contender::OnAborted(const absl::Status& why) {
  deadline_timer_.Stop();
  if (shared_keeper_ != nullptr) shared_keeper_->Unsubscribe(subscription_);
  // Notify the user before revoking the lease, so that the user learns of the loss before anyone else can get the lock.
  acquired_ != nullptr ? std::exchange(acquired_, nullptr)(Failure{why}) : events_.lost(why);
  DropLease();
}

void Contender::Release(int64_t deadline, Done<Empty> done) {
  if (has_ended()) return done(Failure{absl::FailedPreconditionError("the lock has already been lost or released")});
  const LeaseId lease = std::exchange(own_lease_, 0);
  const bool deletes_key = std::exchange(must_delete_key_, false);
  Abort(absl::CancelledError("the lock has been released"));
  if (deletes_key) return DeleteKey(caller_, ownership_, deadline, std::move(done));
  RevokeLease(caller_, lease, deadline, std::move(done));
}

void Proclaim(Caller& caller, const Ownership& ownership, std::string value, int64_t deadline, Done<Empty> done) {
  Transaction txn{.when = {ownership.Guard()},
                  .then = {PutOp{ownership.key, std::move(value), {.lease = ownership.lease}}}};
  Txn(caller, std::move(txn), deadline, [done = std::move(done)](const Result<TxnResponse>& response) {
    if (!response.ok()) return done(response.failure());
    response->succeeded ? done(Empty()) : done(Failure{absl::FailedPreconditionError("the leadership has been lost")});
  });
}

void Leader(Caller& caller, const std::string& name, int64_t deadline, Done<GetResponse> done) {
  Range(caller, {KeysOfLock(name), {.limit = 1, .sort_by = SortBy::kCreateRevision}}, deadline,
        [done = std::move(done)](Result<RangeResponse> range) {
          if (!range.ok()) return done(range.failure());
          GetResponse leader{.revision = range->revision};
          if (!range->records.empty()) leader.record = std::move(range->records.front());
          done(std::move(leader));
        });
}

LeaderWaiter::LeaderWaiter(Caller& caller, std::string name, int64_t known_revision, int64_t deadline,
                           Done<Record> done)
    : Activity(caller),
      name_(std::move(name)),
      known_revision_(known_revision),
      deadline_(deadline),
      done_(std::move(done)),
      deadline_timer_(caller.scheduler()) {}

void LeaderWaiter::Start() {
  deadline_timer_.Set(deadline_ - caller_.now(), [this] {
    Abort(absl::DeadlineExceededError(absl::StrCat("'", name_, "' has had no new leader in time")));
  });
  Check();
}

void LeaderWaiter::Check() {
  Leader(caller_, name_, caller_.StepDeadline(), lifetime_.Guard([this](Result<GetResponse> leader) {
    if (!leader.ok()) return absl::IsDeadlineExceeded(leader.status()) ? Check() : Abort(leader.status());
    if (leader->record.has_value() && leader->record->mod_revision != known_revision_) {
      Retire();
      return Finish(*std::move(leader->record));
    }
    if (watch_ != nullptr) watch_->Abort(absl::CancelledError("the wait is over"));
    watch_ = AwaitEvent(
        caller_, KeysOfLock(name_), {.start_revision = leader->revision + 1},
        lifetime_.Guard([this](const absl::Status& watched) { MayHaveChanged(watched) ? Check() : Abort(watched); }));
  }));
}

void LeaderWaiter::Finish(Result<Record> result) {
  deadline_timer_.Stop();
  if (watch_ != nullptr) watch_->Abort(absl::CancelledError("the wait is over"));
  done_(std::move(result));
}

}  // namespace lockstep::kv::internal
