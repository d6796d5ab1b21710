// GarbageCollector makes the state machine free compacted versions incrementally, between other work.
//
// It pauses between steps. While commands are being applied, each pause is several times as long as a step. In memory,
// the steps grow with the writes, because the quota lets these use the space of the garbage at once.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "runtime/clock.h"
#include "server/store/kv_machine.h"

namespace lockstep::runtime {

class GarbageCollector {
 public:
  // `on_collected` is called after each step.
  GarbageCollector(Clock& clock, Scheduler& scheduler, KvMachine& machine, std::function<void()> on_collected)
      : clock_(clock), machine_(machine), on_collected_(std::move(on_collected)), next_(scheduler), retry_(scheduler) {}

  // Starts collecting, and continues until no garbage is left.
  void WakeUp();

 private:
  void Step();

  Clock& clock_;
  KvMachine& machine_;
  const std::function<void()> on_collected_;
  kvsm::Revision revision_ = 0;  // Holds the store's revision at the last collection step.
  int64_t busy_until_micros_ = 0;
  // A store in memory may grow to this size before the collection must hurry.
  int64_t paced_bytes_ = 0;
  Timer next_;
  Timer retry_;  // This runs while readers pin garbage.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
