// GarbageCollector makes the state machine free compacted versions incrementally, between other work.
//
// It pauses between steps. While commands are being applied, each pause is several times as long as a step. In memory,
// the steps grow with the writes, because the quota lets these use the space of the garbage at once.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "kvsm/cache_misses.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/options.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class GarbageCollector {
 public:
  // `prefetch` is ServiceOptions::prefetch. `on_collected` is called after each step.
  GarbageCollector(runtime::Clock& clock, runtime::Scheduler& scheduler, KvMachine& machine,
                   ServiceOptions::Aside prefetch, std::function<void()> on_collected)
      : clock_(clock),
        machine_(machine),
        prefetch_(std::move(prefetch)),
        on_collected_(std::move(on_collected)),
        next_(scheduler),
        retry_(scheduler) {}

  // Starts collecting, and continues until no garbage is left.
  void WakeUp();

 private:
  void Step();
  // Returns true if there is more to collect.
  bool Collect();

  runtime::Clock& clock_;
  KvMachine& machine_;
  const ServiceOptions::Aside prefetch_;
  const std::function<void()> on_collected_;
  kvsm::CacheMisses misses_;
  bool is_loading_ = false;
  kvsm::Revision revision_ = 0;  // Holds the store's revision at the last collection step.
  int64_t busy_until_micros_ = 0;
  // A store in memory may grow to this size before the collection must hurry.
  int64_t paced_bytes_ = 0;
  runtime::Timer next_;
  runtime::Timer retry_;  // This runs while readers pin garbage.
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_GARBAGE_COLLECTOR_H_
