// DiskStall simulates a disk that stops responding temporarily or permanently, like a frozen file system.
//
// The process keeps running. Pending disk operations complete when the stall ends.
#ifndef LOCKSTEP_SIM_DISK_STALL_H_
#define LOCKSTEP_SIM_DISK_STALL_H_

#include <cstdint>
#include <limits>
#include <vector>

#include "sim/world.h"

namespace lockstep::sim {

class DiskStall {
 public:
  // Pass this time to Begin to stall the disk permanently.
  static constexpr int64_t kForGood = std::numeric_limits<int64_t>::max() / 4;

  // `number` identifies the server, which must call End whenever it handles an EventKind::kDiskAnswers event.
  DiskStall(World& world, uint32_t number) : world_(world), number_(number) {}

  void Begin(int64_t until) {
    until_ = until;
    QueuedEvent event;
    event.kind = EventKind::kDiskAnswers;
    event.node = static_cast<uint8_t>(number_);
    event.time = until;
    world_.queue.Push(event);
  }
  int64_t until() const { return until_; }
  bool active() const { return world_.now < until_; }
  // If the disk is stalled, queues the I/O completion `event` until the stall ends, and returns true.
  bool Keeps(const QueuedEvent& event) {
    if (active()) kept_.push_back(event);
    return active();
  }
  // Delivers the I/O completions that the stall has delayed, in order, unless another stall has begun.
  void End() {
    if (active()) return;
    std::vector<QueuedEvent> events;
    events.swap(kept_);
    for (const QueuedEvent& event : events) world_.After(0, event);
  }
  // Ends the stall immediately, even a permanent one.
  void Repair() {
    until_ = 0;
    End();
  }

 private:
  World& world_;
  const uint32_t number_;
  int64_t until_ = 0;
  std::vector<QueuedEvent> kept_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_DISK_STALL_H_
