// Work counts the work done, so that long operations can yield to the event loop.
//
// One unit is one key read or changed, one watch notified, or one kilobyte copied, and takes a fraction of a
// microsecond. All code counts its work. A long operation gets a budget of units, called a slice, in each loop
// iteration. When the slice is used up, the operation returns, and resumes in a later iteration. A count is
// deterministic, unlike a time, so the simulator can enforce the limit on every iteration. Slices have a time limit
// too, but only in code that reads files, because a read can take any time.
#ifndef LOCKSTEP_KVSM_WORK_H_
#define LOCKSTEP_KVSM_WORK_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <utility>

namespace lockstep::kvsm {

class CacheMisses;

class Work {
 public:
  static constexpr uint64_t kSliceDefault = 2000;  // This many work units take about a millisecond.

  void Spend(uint64_t units) { done_ += units; }
  static constexpr uint64_t UnitsOf(uint64_t bytes) { return bytes >> 10; }
  void SpendBytes(uint64_t bytes) { done_ += UnitsOf(bytes); }
  // Takes back all that was spent since done() returned `earlier`.
  void RefundSince(uint64_t earlier) { done_ = std::min(done_, earlier); }
  uint64_t done() const { return done_; }
  // Copies the count of work done and the settings from `other`, so that this object can take its place.
  void GoOnFrom(const Work& other) {
    *this = other;
    misses_ = nullptr;
  }

  // Returns how many units of work a long operation may do in one event loop iteration. One unit is about the cost of
  // reading one key.
  uint64_t slice() const { return slice_; }
  void SetSlice(uint64_t units) { slice_ = std::max<uint64_t>(1, units); }

  // Returns the size at which code switches to its strategy for large data. That is `normal`, unless a test or the
  // simulator has set a divisor so that small data takes the same code path. No result may depend on a threshold.
  uint64_t Threshold(uint64_t normal) const { return std::max<uint64_t>(1, normal / threshold_divisor_); }
  void SetThresholdDivisor(uint64_t divisor) { threshold_divisor_ = std::max<uint64_t>(1, divisor); }

  // A work budget (Slice) ends when its units of work are spent. If a monotonic clock is set, it also ends after
  // kSliceMicros of elapsed time. By default there is no clock.
  static constexpr int64_t kSliceMicros = 1000;
  void SetClock(std::function<int64_t()> clock_micros) { clock_micros_ = std::move(clock_micros); }
  const std::function<int64_t()>& clock_micros() const { return clock_micros_; }

  // Returns where the present step reports what it would have to read from a disk (cache_misses.h), or null.
  CacheMisses* misses() const { return misses_; }
  void SetMisses(CacheMisses* misses) { misses_ = misses; }

 private:
  uint64_t done_ = 0;
  uint64_t slice_ = kSliceDefault;
  uint64_t threshold_divisor_ = 1;
  std::function<int64_t()> clock_micros_;
  CacheMisses* misses_ = nullptr;
};

// A Slice is the number of work units that a long operation may still use in the current event loop iteration.
class Slice {
 public:
  explicit Slice(const Work& work)
      : Slice(work, work.done() + work.slice(), work.clock_micros() ? work.clock_micros()() + Work::kSliceMicros : 0) {}
  // Returns an unlimited work budget.
  static Slice Whole(const Work& work) { return Slice(work, std::numeric_limits<uint64_t>::max(), 0); }
  // Returns a work budget of at most `units` more units. It never extends past the end of this budget.
  Slice Part(uint64_t units) const { return Slice(work_, work_.done() + std::min(units, left()), end_micros_); }

  bool is_over() const { return work_.done() >= end_ || (end_micros_ != 0 && is_late()); }
  uint64_t left() const { return is_over() ? 0 : end_ - work_.done(); }

 private:
  Slice(const Work& work, uint64_t end, int64_t end_micros)
      : work_(work), begin_(work.done()), end_(end), end_micros_(end_micros) {}
  // Returns true if the time limit has passed. It returns false until some work has been done, so that slow operations
  // still make progress.
  bool is_late() const { return work_.done() > begin_ && work_.clock_micros()() >= end_micros_; }

  const Work& work_;
  const uint64_t begin_;
  const uint64_t end_;
  const int64_t end_micros_;  // The work budget expires at this time. Zero means that it has no deadline.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_WORK_H_
