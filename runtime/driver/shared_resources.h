// SharedResources holds the timers and the request and cache budgets that all Raft groups in one process share.
#ifndef LOCKSTEP_RUNTIME_DRIVER_SHARED_RESOURCES_H_
#define LOCKSTEP_RUNTIME_DRIVER_SHARED_RESOURCES_H_

#include <algorithm>
#include <cstdint>

#include "runtime/clock.h"

namespace lockstep::runtime {

// A SharedBudget limits a total, such as pending requests or bytes, across several users. Each has a BudgetShare.
struct SharedBudget {
  uint64_t limit = 0;
  uint64_t used = 0;
};

// A BudgetShare is one user's part of a SharedBudget. A user may hold at most half of what the other users leave free,
// so a user that never releases its part still leaves room for the others.
class BudgetShare {
 public:
  // `budget` outlives this object. If it is null, there is no limit.
  explicit BudgetShare(SharedBudget* budget) : budget_(budget) {}
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;
  ~BudgetShare() { Set(0); }

  // Returns how much of the shared budget this user may hold now, in the budget's unit (requests or bytes).
  uint64_t allowance() const {
    if (budget_ == nullptr) return UINT64_MAX;
    return (budget_->limit - std::min(budget_->limit, budget_->used - held_)) / 2;
  }
  // Returns true if this user may hold `more` units of the budget in addition. If the whole budget is unused, any
  // amount is admitted, so that an oversized request is not refused forever.
  bool Admits(uint64_t more) const { return budget_ == nullptr || budget_->used == 0 || held_ + more <= allowance(); }
  // Records how much of the shared budget this user now holds.
  void Set(uint64_t held) {
    if (budget_ != nullptr) budget_->used = budget_->used - held_ + held;
    held_ = held;
  }

 private:
  SharedBudget* const budget_;
  uint64_t held_ = 0;
};

struct SharedResources {
  // This scheduler runs timeouts and polls. It may run a task a few milliseconds late, together with others.
  Scheduler& timeouts;
  // This scheduler runs heartbeats. It may run a task before its deadline, on a periodic timer that all groups share,
  // so that the heartbeats of different groups are sent together.
  Scheduler& heartbeats;
  SharedBudget requests;
  SharedBudget request_bytes;
  SharedBudget payload_cache_bytes;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_SHARED_RESOURCES_H_
