// CollectionDelay decides which compactions the garbage collector (collector.h) may process.
//
// A collection copies each value that is still needed, and RocksDB then rewrites that copy several times. For large
// values this dominates the cost of a write. Their collection therefore waits, so that most have been replaced by then.
#ifndef LOCKSTEP_KVSM_DISK_COLLECTION_DELAY_H_
#define LOCKSTEP_KVSM_DISK_COLLECTION_DELAY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

// The delayed garbage never exceeds the state's size, or kGarbageBytesMax. This class is not thread-safe.
class CollectionDelay {
 public:
  static constexpr int64_t kGarbageBytesMax = 1 << 30;
  static constexpr size_t kCompactionsMax = 4096;

  // Collections wait only while the written values have more than `small_bytes_max` bytes on average.
  explicit CollectionDelay(size_t small_bytes_max) : small_bytes_max_(static_cast<int64_t>(small_bytes_max)) {}

  void OnWritten(size_t value_bytes) { excess_bytes_ += static_cast<int64_t>(value_bytes) - small_bytes_max_; }

  // Records that the compaction in progress has freed `bytes` more.
  void OnFreed(int64_t bytes) { freed_bytes_ += bytes; }

  // Records the end of a compaction up to `revision`, which has left a state of `state_bytes`.
  void OnCompacted(Revision revision, int64_t state_bytes) {
    delayed_.push_back({revision, freed_bytes_});
    garbage_bytes_ += std::exchange(freed_bytes_, 0);
    if (excess_bytes_ <= 0) End();
    excess_bytes_ = 0;
    while (garbage_bytes_ > std::min(state_bytes, kGarbageBytesMax) || delayed_.size() > kCompactionsMax) Release();
  }

  // Releases all compactions so far.
  void End() {
    while (!delayed_.empty()) Release();
  }

  // Returns the revision up to which garbage may be collected.
  Revision released() const { return released_; }

 private:
  struct Compaction {
    Revision revision = 0;
    int64_t freed_bytes = 0;
  };

  void Release() {
    released_ = delayed_.front().revision;
    garbage_bytes_ -= delayed_.front().freed_bytes;
    delayed_.pop_front();
  }

  const int64_t small_bytes_max_;
  int64_t excess_bytes_ = 0;  // The values since the last compaction exceed small ones by this many bytes.
  int64_t freed_bytes_ = 0;
  std::deque<Compaction> delayed_;
  int64_t garbage_bytes_ = 0;
  Revision released_ = 0;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_COLLECTION_DELAY_H_
