// GarbageCollector makes the state machine free compacted versions incrementally, between other work.
//
// It pauses between steps. While commands are being applied, each pause is several times as long as a step. In memory,
// the steps grow with the writes, because the quota lets these use the space of the garbage at once.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_

#include <cstdint>

#include "runtime/clock.h"
#include "server/store/kv_machine.h"

namespace lockstep::runtime {

class GarbageCollector {
 public:
  GarbageCollector(Clock& clock, Scheduler& scheduler, KvMachine& machine)
      : clock_(clock), machine_(machine), next_(scheduler) {}

  // Starts collecting, and continues until no garbage is left.
  void WakeUp();

 private:
  void Step();

  Clock& clock_;
  KvMachine& machine_;
  kvsm::Revision revision_ = 0;  // Holds the store's revision at the last collection step.
  int64_t busy_until_micros_ = 0;
  // A store in memory may grow to this size before the collection must hurry.
  int64_t paced_bytes_ = 0;
  Timer next_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
