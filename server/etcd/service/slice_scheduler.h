// SliceScheduler runs clients' long requests in time slices, one slice in each iteration of the node's event loop.
//
//     iteration 1   a b c.    a and b are short and finish at once; c is long, or arrived after the slice was used up
//     iteration 2   c.        all queued work shares one slice per iteration, so votes, heartbeats and the log are
//     iteration 3   .c d.     delayed by at most one slice, whatever clients request
//
// A write needs several iterations to commit, and a slice in each of them would add to its latency. So while other
// clients are being served, long work pauses after each slice.
//
// A step that misses the disk engine's cache (kvsm/cache_misses.h) leaves the queue until another thread has loaded
// what it needs.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <utility>

#include "kvsm/cache_misses.h"
#include "kvsm/machine.h"
#include "kvsm/work.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/options.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class SliceScheduler {
 public:
  // A request counts as long-running once it has used this many time slices.
  static constexpr int kLongSlices = 8;
  // Returns how many microseconds long-running work pauses between time slices. A pause is about as long as a time
  // slice.
  static int64_t PauseMicrosOf(const kvsm::Work& work) { return static_cast<int64_t>(work.slice() / 2); }

  // `prefetch` is ServiceOptions::prefetch.
  SliceScheduler(runtime::Scheduler& scheduler, const KvMachine& machine, ServiceOptions::Aside prefetch = nullptr)
      : machine_(machine), prefetch_(std::move(prefetch)), next_iteration_(scheduler), run_timer_(scheduler) {}

  // Returns the time slice of this event loop iteration, which all callers share. The reference is valid until the
  // iteration ends.
  const kvsm::Slice& Now();
  // A Step does part of a request's work, until the time slice expires. It returns true if work remains.
  using Step = std::function<bool(const kvsm::Slice& slice)>;
  // Runs `step` in later event loop iterations until it returns false. `keys` is the store that `step` reads, by
  // default the current one. Each store counts the work done on it (kvsm::Work), and a time slice expires after a
  // set amount of work. Even if a snapshot replaces `keys`, it is kept alive, and the slices of `step` still use its
  // count.
  void Later(std::shared_ptr<kvsm::Machine> keys, Step step);
  void Later(Step step) { Later(machine_.state(), std::move(step)); }

  // Returns the result of `read`, whose attempts fail if they miss the cache. Nothing is loaded for them.
  template <typename Read>
  auto FromCache(Read read) const {
    kvsm::CacheMisses misses;
    const std::shared_ptr<kvsm::Machine> keys = machine_.state();
    const kvsm::CacheMisses::Scope scope(keys->work(), prefetch_ != nullptr ? &misses : nullptr);
    return read();
  }

  size_t waiting() const { return waiting_.size() + loading_.size(); }

 private:
  struct Waiting {
    std::shared_ptr<kvsm::Machine> counted;
    Step step;
    int slices = 0;  // Counts the time slices that this request has used, up to kLongSlices.
    kvsm::CacheMisses misses{};
  };

  void Enqueue(Waiting work);
  void Load(Waiting work, std::function<void()> load);
  void RunSlice();
  int64_t PauseMicros();

  const KvMachine& machine_;
  const ServiceOptions::Aside prefetch_;
  // A time slice expires after a set amount of work on a store, not after a clock interval. This points to the store
  // whose work counts against the current slice, `now_`.
  std::shared_ptr<kvsm::Machine> counted_;
  std::optional<kvsm::Slice> now_;
  std::deque<Waiting> waiting_;
  std::list<Waiting> loading_;
  size_t long_ = 0;              // Counts the requests in `waiting_` that have used kLongSlices time slices.
  kvsm::Revision revision_ = 0;  // Holds the store's revision after the last time slice, to detect new writes.
  // Holds how many more times long-running requests will pause between time slices to make way for other clients.
  // Each pause decrements it, and activity of other clients resets it to kPausesAfterOthers.
  int pauses_left_ = 0;
  runtime::Timer next_iteration_;
  runtime::Timer run_timer_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SLICE_SCHEDULER_H_
