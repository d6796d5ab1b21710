// OwnTasks: a scheduler that drops its tasks when it is destroyed, so that they never run after their owner has gone.
#ifndef LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_
#define LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_

#include <memory>
#include <utility>

#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class OwnTasks final : public Scheduler {
 public:
  explicit OwnTasks(Scheduler& scheduler) : scheduler_(scheduler) {}
  ~OwnTasks() override { lifetime_.End(); }

  TaskId RunAfter(int64_t delay_micros, Task task) override {
    return scheduler_.RunAfter(delay_micros, lifetime_.Guard(std::move(task)));
  }
  void Cancel(TaskId id) override { scheduler_.Cancel(id); }

 private:
  Scheduler& scheduler_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_
