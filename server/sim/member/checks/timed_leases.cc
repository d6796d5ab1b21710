#include "server/sim/member/checks/timed_leases.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/machine.h"
#include "server/sim/member/clients/stream.h"
#include "sim/promises.h"

namespace lockstep::sim::member {
namespace {

// These times are those of docs/operations/disturbances.md.
constexpr int64_t kExtensionByElectionMicros = 1'250'000;
constexpr int64_t kUnnoticedOutageMicros = 1'500'000;
constexpr int64_t kLateRenewalMicros = 250'000;
// A leader looks for expired leases in a shorter time than this.
constexpr int64_t kExpiryMicros = 500'000;

constexpr int64_t kLeaseTickMicros = 50'000;
constexpr size_t kTimedLeasesMax = 4;

// A member that answers a grant or a renewal late renews the lease once more, and that write may be as slow.
int64_t ExtensionAfter(int64_t answer_micros) { return answer_micros >= kLateRenewalMicros ? answer_micros : 0; }

}  // namespace

TimedLeases::TimedLeases(Context& context, Fleet& fleet, Api& api)
    : context_(context), world_(context.world), fleet_(fleet), api_(api), timer_(context.tasks) {
  Tick();
}

void TimedLeases::Tick() {
  timer_.Set(kLeaseTickMicros, [this] { Tick(); });
  // A restored cluster begins each TTL again.
  if (context_.clusters.size() > 1) return leases_.clear();
  const Host* newest = nullptr;
  for (const Host* host : fleet_.Members()) {
    if (host->state() == nullptr || host->state()->applied_index < applied_index_) continue;
    newest = host;
    if (host->state()->applied_index > applied_index_) applied_micros_ = world_.now;
    applied_index_ = host->state()->applied_index;
  }
  const int64_t outages = world_.disturbance.outages - std::exchange(outages_, world_.disturbance.outages);
  for (auto& [id, lease] : leases_) {
    if (world_.now - applied_micros_ <= kUnnoticedOutageMicros + context_.pace_micros())
      lease.least_micros -= kLeaseTickMicros;
    lease.most_micros += outages * kExtensionByElectionMicros - (world_.disturbance.is_outage ? 0 : kLeaseTickMicros);
  }
  if (newest != nullptr && !world_.disturbance.is_outage) Check(*newest);
  const Host* const host = is_stopped_ || world_.choices.Below(4) != 3 ? nullptr : fleet_.PickListeningMember();
  if (host == nullptr) return;
  if (leases_.size() < kTimedLeasesMax && !world_.disturbance.is_outage) return Grant(*host);
  if (!leases_.empty()) Renew(*host, leases_.begin()->first);
}

void TimedLeases::Check(const Host& newest) {
  std::erase_if(leases_, [&](const auto& each) {
    const auto& [id, lease] = each;
    const auto fail = [&, name = absl::StrCat("lease ", id, " of ", lease.ttl_seconds, " s")](const char* what,
                                                                                              int64_t micros) {
      FailPromise(world_, "LeaseOnTime", newest.number(), absl::StrCat(name, what, micros / 1000, " ms"));
    };
    if (newest.store()->leases().all().contains(id)) {
      if (lease.most_micros < 0 && !lease.is_renewing)
        fail(" still exists, and is late by ", kExpiryMicros - lease.most_micros);
      return false;
    }
    if (lease.least_micros > 2 * kLeaseTickMicros)
      fail(" has expired, but should have lasted for another ", lease.least_micros);
    Exercise(world_, "timed lease");
    return !lease.is_renewing;
  });
}

void TimedLeases::Grant(const Host& host) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(world_.choices.Between(1, 4));
  api_.Call<etcdserverpb::LeaseGrantResponse>(
      host, kRoot, kLeaseGrant, grant, [this, asked = world_.now](const auto& status, const auto& responses) {
        if (!status.ok()) return;
        const int64_t ttl = responses.front().ttl();
        const int64_t took = world_.now - asked;
        leases_[responses.front().id()] = {ttl, ttl * 1'000'000 - took, MostMicrosOf(ttl) + ExtensionAfter(took)};
      });
}

void TimedLeases::Renew(const Host& host, int64_t id) {
  if (std::exchange(leases_.at(id).is_renewing, true)) return;
  etcdserverpb::LeaseKeepAliveRequest renewal;
  renewal.set_id(id);
  const Method method{kKeepAliveMethod, "/v3/lease/keepalive", Method::Kind::kFirstOfStream,
                      world_.scenario.request_timeout_micros};
  api_.Call<etcdserverpb::LeaseKeepAliveResponse>(
      host, kRoot, method, renewal, [this, id, asked = world_.now](const auto& status, const auto& responses) {
        // A renewal that has failed may take effect at any time.
        if (!status.ok() || responses.empty()) leases_.erase(id);
        const auto found = leases_.find(id);
        if (found == leases_.end()) return;
        Lease& lease = found->second;
        lease.is_renewing = false;
        lease.least_micros = std::max(lease.least_micros, responses.front().ttl() * 1'000'000 - kLateRenewalMicros);
        lease.most_micros = MostMicrosOf(lease.ttl_seconds) + ExtensionAfter(world_.now - asked);
      });
}

int64_t TimedLeases::MostMicrosOf(int64_t ttl_seconds) const {
  return ttl_seconds * 1'000'000 + kExpiryMicros + (world_.disturbance.is_outage ? kExtensionByElectionMicros : 0);
}

}  // namespace lockstep::sim::member
