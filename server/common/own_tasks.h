// OwnTasks: a scheduler that drops its tasks when it is destroyed, so that they never run after their owner has gone.
#ifndef LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_
#define LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_

#include <memory>
#include <utility>

#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::server {

class OwnTasks final : public runtime::Scheduler {
 public:
  explicit OwnTasks(runtime::Scheduler& scheduler) : scheduler_(scheduler) {}
  ~OwnTasks() override { lifetime_.End(); }

  runtime::TaskId RunAfter(int64_t delay_micros, runtime::Task task) override {
    return scheduler_.RunAfter(delay_micros, lifetime_.Guard(std::move(task)));
  }
  void Cancel(runtime::TaskId id) override { scheduler_.Cancel(id); }

 private:
  runtime::Scheduler& scheduler_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_OWN_TASKS_H_
