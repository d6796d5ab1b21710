// TaskList is the scheduler and the clock of one simulated process, or of everything outside the servers.
#ifndef LOCKSTEP_SIM_MEMBER_TASK_LIST_H_
#define LOCKSTEP_SIM_MEMBER_TASK_LIST_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "runtime/clock.h"
#include "runtime/task_queue.h"

namespace lockstep::sim::member {

class TaskList final : public runtime::Scheduler, public runtime::Clock {
 public:
  // `now` is the run's time in microseconds, and outlives this object.
  explicit TaskList(const int64_t& now) : now_(now) {}
  ~TaskList() override { Clear(); }

  runtime::TaskId RunAfter(int64_t delay_micros, runtime::Task task) override {
    return delay_micros > 0 ? tasks_.Add(now_ + delay_micros, std::move(task)) : tasks_.AddDue(now_, std::move(task));
  }
  void Cancel(runtime::TaskId id) override { tasks_.Cancel(id); }
  Now ReadMonotonic() const override { return {kBootMicros + now_, 0}; }
  int64_t ReadWallMillis() const override { return kEpochMillis + now_ / 1000; }

  std::optional<int64_t> next_due() const { return tasks_.next_due(); }
  // Requires: next_due() has a value.
  void RunNext() { tasks_.TakeFirst()(); }
  // Drops all tasks one by one, because destroying a task may cancel another.
  void Clear() {
    while (tasks_.next_due().has_value()) tasks_.TakeFirst();
  }

 private:
  static constexpr int64_t kBootMicros = 1'000'000;
  static constexpr int64_t kEpochMillis = 1'700'000'000'000;

  const int64_t& now_;
  runtime::TaskQueue tasks_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_TASK_LIST_H_
