// LeaseKeeper renews a lease three times per TTL, and reports the lease as lost no later than the cluster expires it.
//
// The cluster counts the time to live from when it handles the request. The keeper counts from before it sends the
// request, so its deadline comes first as long as both clocks run at the same rate.
#ifndef LOCKSTEP_SERVER_KV_LEASE_KEEPER_H_
#define LOCKSTEP_SERVER_KV_LEASE_KEEPER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

struct LeaseEvents {
  // Called with the monotonic time until which the lease remains valid, unless it is revoked.
  std::function<void(int64_t expiry_micros)> renewed;
  // Called once when the lease is lost or the keeper is aborted.
  std::function<void(const absl::Status&)> lost;
};

class LeaseKeeper final : public Activity, public std::enable_shared_from_this<LeaseKeeper> {
 public:
  // `lease` is the response to a grant or a renewal that was started at `requested_micros`.
  LeaseKeeper(Caller& caller, const LeaseInfo& lease, int64_t requested_micros, LeaseEvents events);

  // Reports the current expiry to `events`, and then everything that the keeper's owner learns. Returns the number to
  // pass to Unsubscribe. Requires: the keeper has not ended.
  uint64_t Subscribe(LeaseEvents events);
  void Unsubscribe(uint64_t number) { subscribers_.erase(number); }

 private:
  void Start() override;
  void OnAborted(const absl::Status& why) override;

  void Extend(int64_t requested_micros);
  void Renew();

  const LeaseId id_;
  const int64_t ttl_micros_;
  const int64_t requested_micros_;
  const LeaseEvents events_;
  std::map<uint64_t, LeaseEvents> subscribers_;
  uint64_t last_subscriber_ = 0;
  int64_t expiry_micros_ = 0;
  runtime::Timer renewal_timer_;
  runtime::Timer expiry_timer_;
};

// Renews `lease` once, and then keeps renewing it until the Activity that `done` receives is aborted.
void KeepAlive(Caller& caller, LeaseId lease, LeaseEvents events, int64_t deadline, Done<std::weak_ptr<Activity>> done);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_LEASE_KEEPER_H_
