// ReservationLine lets calls wait for memory that they could not wait for once they have started.
//
// Calls get their memory in order. So that neither a flood nor a slow transfer holds up a quiet client, a call passes
// the line if no other of its connection waits, and it is small beside the account's room.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/options.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class ReservationLine {
 public:
  using Start = std::function<void(std::string_view request, std::shared_ptr<runtime::MemoryCharge> room)>;

  // `scheduler` and `options` must outlive the line.
  ReservationLine(runtime::Scheduler& scheduler, const ServiceOptions& options, runtime::Account account)
      : options_(options), memory_(options.memory), account_(account), poll_(scheduler) {}

  // Calls `start` with `request` and a charge of `bytes`, now or later, unless `call` ends first.
  void Await(std::shared_ptr<RpcControl> call, std::string_view request, size_t bytes, Start start);
  // Records that some call has timed out. The calls that wait now fail once they have waited for a request's timeout.
  // Otherwise, a member without a quorum would let them time out one after the other.
  void OnCallTimedOut() { ++timeouts_; }

 private:
  struct Waiter {
    std::shared_ptr<RpcControl> call;
    std::string request;
    size_t bytes = 0;
    Start start;
    uint64_t earlier_timeouts = 0;
    int64_t waited_micros = 0;
  };

  void StartWaiters();
  // Drops the waiters that have ended or must fail, because each holds other memory.
  void Poll();

  const ServiceOptions& options_;
  const std::shared_ptr<runtime::MemoryBudget> memory_;
  const runtime::Account account_;
  std::deque<Waiter> waiters_;
  std::shared_ptr<runtime::MemoryCharge> next_room_;  // This waits in the budget for the first waiter.
  uint64_t timeouts_ = 0;
  runtime::Timer poll_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_
