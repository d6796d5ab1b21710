// ReservationLine lets calls wait for memory that they could not wait for once they have started.
//
// Calls get their memory in order. So that neither a flood nor a slow transfer holds up a quiet client, a call passes
// the line if no other of its connection waits, and it is small beside the account's room.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/limits/memory_budget.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

class ReservationLine {
 public:
  using Start = std::function<void(std::string_view request, std::shared_ptr<MemoryCharge> room)>;

  ReservationLine(std::shared_ptr<MemoryBudget> memory, Account account)
      : memory_(std::move(memory)), account_(account) {}

  // Calls `start` with `request` and a charge of `bytes`, now or later, unless `call` ends first.
  void Await(std::shared_ptr<RpcControl> call, std::string_view request, size_t bytes, Start start);

 private:
  struct Waiter {
    std::shared_ptr<RpcControl> call;
    std::string request;
    size_t bytes = 0;
    Start start;
  };

  void StartWaiters();

  const std::shared_ptr<MemoryBudget> memory_;
  const Account account_;
  std::deque<Waiter> waiters_;
  std::shared_ptr<MemoryCharge> next_room_;  // This waits in the budget for the first waiter.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RESERVATION_LINE_H_
