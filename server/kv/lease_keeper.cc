#include "server/kv/lease_keeper.h"

#include <algorithm>
#include <utility>

#include "server/kv/operations.h"

namespace lockstep::kv::internal {
namespace {

constexpr int64_t kRenewalRetryMicros = 100'000;
// The client relies on only this much of a TTL, because its clock may run slower than the leader's.
constexpr int64_t kReliedPercent = 90;

}  // namespace

LeaseKeeper::LeaseKeeper(Caller& caller, const LeaseInfo& lease, int64_t requested_micros, LeaseEvents events)
    : Activity(caller),
      id_(lease.id),
      ttl_micros_(lease.ttl_seconds * 1'000'000),
      requested_micros_(requested_micros),
      events_(std::move(events)),
      renewal_timer_(caller.scheduler()),
      expiry_timer_(caller.scheduler()) {}

void LeaseKeeper::Start() {
  caller_.keepers().emplace(id_, this);
  Extend(requested_micros_);
}

uint64_t LeaseKeeper::Subscribe(LeaseEvents events) {
  events.renewed(expiry_micros_);
  subscribers_.emplace(++last_subscriber_, std::move(events));
  return last_subscriber_;
}

void LeaseKeeper::Extend(int64_t requested_micros) {
  const int64_t now = caller_.now();
  expiry_micros_ = requested_micros + ttl_micros_ / 100 * kReliedPercent;
  expiry_timer_.Set(expiry_micros_ - now,
                    [this] { Abort(absl::DeadlineExceededError("the lease could not be renewed in time")); });
  renewal_timer_.Set(requested_micros + ttl_micros_ / 3 - now, [this] { Renew(); });
  events_.renewed(expiry_micros_);
  for (const auto& [number, subscriber] : subscribers_) subscriber.renewed(expiry_micros_);
}

void LeaseKeeper::Renew() {
  RenewLease(caller_, id_, expiry_micros_,
             lifetime_.Guard([this, requested = caller_.now()](const Result<LeaseInfo>& lease) {
               if (lease.ok()) return Extend(requested);
               if (absl::IsNotFound(lease.status())) return Abort(lease.status());
               renewal_timer_.Set(kRenewalRetryMicros, [this] { Renew(); });
             }));
}

void LeaseKeeper::OnAborted(const absl::Status& why) {
  renewal_timer_.Stop();
  expiry_timer_.Stop();
  const auto [first, end] = caller_.keepers().equal_range(id_);
  const auto self = std::find_if(first, end, [this](const auto& keeper) { return keeper.second == this; });
  if (self != end) caller_.keepers().erase(self);
  // The subscribers come first, because the owner may revoke the lease.
  for (const auto& [number, subscriber] : std::exchange(subscribers_, {})) subscriber.lost(why);
  events_.lost(why);
}

void KeepAlive(Caller& caller, LeaseId lease, LeaseEvents events, int64_t deadline,
               Done<std::weak_ptr<Activity>> done) {
  const int64_t requested = caller.now();
  RenewLease(caller, lease, deadline, [=, &caller](const Result<LeaseInfo>& renewed) {
    if (!renewed.ok()) return done(renewed.failure());
    // The client counts the TTL from the time at which it sent the renewal. If the renewal took over half of the TTL,
    // little time remains, so renew once more before starting the LeaseKeeper.
    const bool is_stale = caller.now() - requested > renewed->ttl_seconds * 1'000'000 / 2;
    if (is_stale) return KeepAlive(caller, lease, events, deadline, done);
    done(std::weak_ptr<Activity>(caller.Spawn<LeaseKeeper>(*renewed, requested, events)));
  });
}

}  // namespace lockstep::kv::internal
