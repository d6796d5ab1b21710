// StarvingScheduler lets time pass between tasks that otherwise follow each other at once, as on a computer that lacks
// CPU. Commands are then applied, and requests arrive, in the middle of work that takes several turns.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_STARVING_SCHEDULER_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_STARVING_SCHEDULER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "runtime/clock.h"

namespace lockstep::sim {

// A task may own timers, so each pending task keeps this object alive. Create it with std::make_shared.
class StarvingScheduler final : public runtime::Scheduler, public std::enable_shared_from_this<StarvingScheduler> {
 public:
  // `inner` outlives this object.
  explicit StarvingScheduler(runtime::Scheduler& inner) : inner_(inner) {}
  ~StarvingScheduler() override {
    // Destroying a task may cancel another.
    while (!ready_.empty()) ready_.extract(ready_.begin());
  }

  // Makes each later task without a delay wait for `micros`. These tasks keep their order.
  void SetTurnMicros(int64_t micros) { turn_micros_ = micros; }
  bool is_idle() const { return ready_.empty(); }

  runtime::TaskId RunAfter(int64_t delay_micros, runtime::Task task) override {
    // Destroying the last tasks may free memory for which another one waits.
    if (weak_from_this().expired()) return ++last_id_;
    if (delay_micros > 0) {
      return inner_.RunAfter(delay_micros, [held = std::pair(shared_from_this(), std::move(task))] { held.second(); });
    }
    ready_.emplace(++last_id_, std::move(task));
    inner_.RunAfter(turn_micros_, [self = shared_from_this()] {
      if (!self->ready_.empty()) self->ready_.extract(self->ready_.begin()).mapped()();
    });
    return last_id_;
  }

  void Cancel(runtime::TaskId id) override {
    if (id < kFirstId) return inner_.Cancel(id);
    ready_.extract(id);
  }

 private:
  static constexpr runtime::TaskId kFirstId = uint64_t{1} << 63;

  runtime::Scheduler& inner_;
  int64_t turn_micros_ = 0;
  runtime::TaskId last_id_ = kFirstId;
  std::map<runtime::TaskId, runtime::Task> ready_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_STARVING_SCHEDULER_H_
