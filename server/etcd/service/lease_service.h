// LeaseService: etcdserverpb.Lease.
//
// Leases are part of the replicated state, and so is every keep-alive; all that come in a turn are one command.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_SERVICE_H_

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/lifetime.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

class LeaseService {
 public:
  explicit LeaseService(ServiceContext& context) : context_(context), flush_(context.scheduler) {}
  void Register(ServiceMethods& methods);

 private:
  using Call = std::shared_ptr<ServiceCall>;
  class KeepAliveStream;
  // A stream of keep-alives, as long as any is to be answered.
  struct Keeper {
    Call call;
    size_t open = 0;
    bool half_closed = false;
  };

  struct Renewal {
    int64_t lease = 0;
    std::shared_ptr<Keeper> keeper;  // This is null if the renewal only makes up for a late answer.
    // This is null except in a second attempt, which may be answered with the result of the first.
    std::shared_ptr<bool> is_answered;
    bool has_fallback = false;  // If this attempt is slow, the client gets the result of the first.

    bool is_awaited() const { return keeper != nullptr && (is_answered == nullptr || !*is_answered); }
    bool keeps_client_waiting() const { return keeper != nullptr && !has_fallback; }
  };

  void Grant(std::string_view bytes, Call call);
  void Revoke(std::string_view bytes, Call call);
  void TimeToLive(std::string_view bytes, Call call);
  void List(std::string_view bytes, Call call);
  void KeepAlive(int64_t lease, const std::shared_ptr<Keeper>& keeper);
  void Enqueue(Renewal renewal);
  void Flush();
  // Answers a renewal that was submitted `age_micros` ago, or repeats it.
  void Answer(const Renewal& renewal, int64_t revision, int64_t ttl_seconds, int64_t age_micros);
  static void Reply(const Renewal& renewal, int64_t revision, int64_t ttl_seconds);

  ServiceContext& context_;
  using Kept = std::vector<Renewal>;
  Kept keep_;  // For the next command.
  runtime::Timer flush_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_SERVICE_H_
