// CatchUpLimiter decides which groups may send snapshots and large backlogs of entries to this process.
//
// A group needs one of a fixed number of permits, called slots, which are granted in the order of first request.
// A group loses its slot if it makes no progress, or if it has held the slot for `time_slice_micros` while others
// wait. A waiting group is dropped from the queue unless it keeps repeating its request, so that no slot is
// granted to a leader that has crashed or stepped down.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_LIMITER_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_LIMITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "extras/groups/host/transport/multi_transport.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class CatchUpLimiter {
 public:
  // Reports that a group has gained or lost its catch-up permit (slot). The callback must not call the limiter.
  using OnChanged = std::function<void(uint64_t group, bool has_slot)>;
  // `clock` and `scheduler` must outlive this object.
  CatchUpLimiter(const Clock& clock, Scheduler& scheduler, const CatchUpOptions& options, OnChanged on_changed);

  // Requests a catch-up permit (slot), unless the group already has one. If one is free, OnChanged runs within this
  // call.
  void Request(uint64_t group);
  void RecordProgress(uint64_t group);
  // Frees the group's catch-up permit, or removes the group from the wait queue. OnChanged is not called for this
  // group.
  void Release(uint64_t group);

  size_t holders() const { return holders_.size(); }
  size_t waiting() const { return requested_micros_.size(); }

 private:
  struct Slot {
    int64_t granted_micros = 0;
    int64_t progress_micros = 0;
  };

  int64_t now_micros() const { return clock_.ReadMonotonic().micros; }
  void GrantFreeSlots();
  void Expire();

  const Clock& clock_;
  const CatchUpOptions options_;
  const OnChanged on_changed_;
  std::map<uint64_t, Slot> holders_;
  std::deque<uint64_t> order_;                    // Holds the waiting groups in the order of their first request.
  std::map<uint64_t, int64_t> requested_micros_;  // Maps each waiting group to the time of its latest request.
  std::map<uint64_t, int> doublings_;             // Counts the time slices that each unfinished catch-up has used up.
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_LIMITER_H_
