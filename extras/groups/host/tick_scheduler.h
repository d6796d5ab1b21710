// TickScheduler runs the timers of many groups on a few common ticks, so that an idle process seldom wakes up.
//
// Each follower resets its election timer at every heartbeat. Setting and cancelling a task here costs one lookup among
// the pending ticks, however many tasks there are.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TICK_SCHEDULER_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TICK_SCHEDULER_H_

#include <cstdint>
#include <map>
#include <vector>

#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class TickScheduler final : public Scheduler {
 public:
  // `clock` and `inner` outlive this object, and the task ids of `inner` are below 2^63. Requires: tick_micros > 0.
  TickScheduler(const Clock& clock, Scheduler& inner, int64_t tick_micros);

  // Runs `task` at the first multiple of `tick_micros` after the delay. A task with no delay is passed directly to
  // the wrapped scheduler.
  TaskId RunAfter(int64_t delay_micros, Task task) override;
  void Cancel(TaskId id) override;

  // Returns a scheduler that runs each task when the clock next reaches a multiple of the task's delay. A task
  // may therefore run before its full delay has passed, but is never scheduled later than that. Periodic tasks
  // with the same period thus run together.
  Scheduler& aligned() { return aligned_; }

 private:
  class Aligned final : public Scheduler {
   public:
    explicit Aligned(TickScheduler& owner) : owner_(owner) {}
    TaskId RunAfter(int64_t delay_micros, Task task) override;
    void Cancel(TaskId id) override { owner_.Cancel(id); }

   private:
    TickScheduler& owner_;
  };

  static constexpr uint32_t kNoSlot = UINT32_MAX;
  // A Tick lists the tasks that are due at one time, in insertion order, as a doubly linked list within `slots_`.
  struct Tick {
    uint32_t first = kNoSlot;
    uint32_t last = kNoSlot;
  };
  using Ticks = std::map<int64_t, Tick>;
  struct Slot {
    TaskId id = 0;  // The id is 0 while this element of `slots_` holds no task.
    Task task;
    Ticks::iterator tick;
    uint32_t previous = kNoSlot;
    uint32_t next = kNoSlot;
  };

  int64_t now_micros() const { return clock_.ReadMonotonic().micros; }
  TaskId Add(int64_t due_micros, Task task);
  Task Take(uint32_t index);
  void Arm();
  void RunDue();

  const Clock& clock_;
  Scheduler& inner_;
  const int64_t tick_micros_;
  Aligned aligned_{*this};
  Ticks ticks_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_slots_;
  uint32_t serial_ = 0;  // The serial number keeps task ids distinct when an element of `slots_` is reused.
  int64_t armed_micros_ = INT64_MAX;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TICK_SCHEDULER_H_
