// SliceScheduler runs clients' long requests in time slices, one slice in each iteration of the node's event loop.
//
//     iteration 1   a b c.    a and b are short and finish at once; c is long, or arrived after the slice was used up
//     iteration 2   c.        all queued work shares one slice per iteration, so votes, heartbeats and the log are
//     iteration 3   .c d.     delayed by at most one slice, whatever clients request
//
// A write needs several iterations to commit, and a slice in each of them would add to its latency. So while other
// clients are being served, long work pauses after each slice.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "kvsm/machine.h"
#include "kvsm/work.h"
#include "runtime/clock.h"
#include "server/etcd/service/kv_machine.h"

namespace lockstep::runtime {

class SliceScheduler {
 public:
  // Work counts as long once it has used this many slices.
  static constexpr int kLongSlices = 8;
  // Returns the length of a pause in microseconds, which is about the duration of a slice.
  static int64_t PauseMicrosOf(const kvsm::Work& work) { return static_cast<int64_t>(work.slice() / 2); }

  SliceScheduler(Scheduler& scheduler, const KvMachine& machine)
      : machine_(machine), next_iteration_(scheduler), run_timer_(scheduler) {}

  // Returns the slice of this event loop iteration, which all callers share. The reference is valid until the iteration
  // ends.
  const kvsm::Slice& Now();
  // Works until the slice is over. Returns true if work remains.
  using Step = std::function<bool(const kvsm::Slice& slice)>;
  // Runs `step` in later event loop iterations until it returns false. `keys` is the store that `step` reads, by
  // default the current one. That store is kept alive, and its work counter measures the slices, even if a snapshot
  // replaces it.
  void Later(std::shared_ptr<kvsm::Machine> keys, Step step);
  void Later(Step step) { Later(machine_.state(), std::move(step)); }

  size_t waiting() const { return waiting_.size(); }

 private:
  struct Waiting {
    std::shared_ptr<kvsm::Machine> counted;
    Step step;
    int slices = 0;  // Counts the slices used so far, up to kLongSlices.
  };

  void RunSlice();
  int64_t PauseMicros();

  const KvMachine& machine_;
  std::shared_ptr<kvsm::Machine> counted_;  // The current slice, `now_`, uses this store's work counter.
  std::optional<kvsm::Slice> now_;
  std::deque<Waiting> waiting_;
  size_t long_ = 0;              // Counts the items in `waiting_` that have used kLongSlices slices.
  kvsm::Revision revision_ = 0;  // Holds the store's revision after the last slice.
  int pauses_left_ = 0;  // Counts down the pauses since other clients were last active. At 0, work stops pausing.
  Timer next_iteration_;
  Timer run_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_
