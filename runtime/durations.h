// Durations is a latency histogram for metrics. As in etcd, the bucket bounds start at 1 ms and double.
#ifndef LOCKSTEP_RUNTIME_DURATIONS_H_
#define LOCKSTEP_RUNTIME_DURATIONS_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace lockstep::runtime {

class Durations {
 public:
  static constexpr size_t kBounds = 14;
  static constexpr int64_t BoundMicros(size_t bound) { return int64_t{1000} << bound; }

  void Add(int64_t micros) {
    size_t bound = 0;
    while (bound < kBounds && micros > BoundMicros(bound)) ++bound;
    ++counts_[bound];
    total_micros_ += micros;
  }

  // Returns the count of each bucket, not cumulative. The last bucket counts durations above the highest bound.
  const std::array<uint64_t, kBounds + 1>& counts() const { return counts_; }
  int64_t total_micros() const { return total_micros_; }

 private:
  std::array<uint64_t, kBounds + 1> counts_{};
  int64_t total_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DURATIONS_H_
