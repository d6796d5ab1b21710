// A Series holds one measurement over time, in bounded space: the longer the recording, the wider its buckets.
#ifndef LOCKSTEP_SIM_INCIDENT_SERIES_H_
#define LOCKSTEP_SIM_INCIDENT_SERIES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace lockstep::sim {

class Series {
 public:
  enum class Merge : uint8_t { kLargest, kSum };
  explicit Series(Merge merge = Merge::kLargest, int64_t width_micros = 100'000)
      : merge_(merge), width_micros_(width_micros) {}

  void Add(int64_t micros, int64_t value) {
    Combine(buckets_[micros / width_micros_], value);
    while (buckets_.size() > kBucketsMax) {
      width_micros_ *= 2;
      for (const auto& [index, old] : std::exchange(buckets_, {})) Combine(buckets_[index / 2], old);
    }
  }
  // Returns the merged values of the buckets that touch a period, or 0.
  int64_t Over(int64_t from_micros = 0, int64_t until_micros = INT64_MAX) const {
    int64_t result = 0;
    for (auto at = buckets_.lower_bound(from_micros / width_micros_);
         at != buckets_.end() && at->first <= until_micros / width_micros_; ++at)
      Combine(result, at->second);
    return result;
  }

  int64_t width_micros() const { return width_micros_; }
  // Bucket n begins at n times the width.
  const std::map<int64_t, int64_t>& buckets() const { return buckets_; }

 private:
  static constexpr size_t kBucketsMax = 20'000;

  void Combine(int64_t& into, int64_t value) const {
    into = merge_ == Merge::kSum ? into + value : std::max(into, value);
  }

  Merge merge_;
  int64_t width_micros_;
  std::map<int64_t, int64_t> buckets_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_SERIES_H_
