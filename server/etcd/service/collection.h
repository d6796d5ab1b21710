// Collection: has the state machine free what compactions have let go, step by step between other work.
//
// It rests between its steps; while commands are applied, several times as long as a step takes.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_COLLECTION_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_COLLECTION_H_

#include <cstdint>

#include "runtime/clock.h"
#include "server/etcd/service/kv_machine.h"

namespace lockstep::runtime {

class Collection {
 public:
  Collection(Clock& clock, Scheduler& scheduler, KvMachine& machine)
      : clock_(clock), machine_(machine), next_(scheduler) {}

  // There may be something to do. It goes on until there is not.
  void WakeUp();

 private:
  void Step();

  Clock& clock_;
  KvMachine& machine_;
  kvsm::Revision revision_ = 0;  // At the last step.
  int64_t busy_until_micros_ = 0;
  Timer next_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_COLLECTION_H_
