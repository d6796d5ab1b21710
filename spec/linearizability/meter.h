// A Meter counts the steps and bytes of a Budget (check.h), so that a verdict is the same on every machine.
//
// Idea: an engine counts what it does, not how long it takes, and its containers count what they allocate. The same
// history and budget give the same verdict everywhere; "unknown" says at which event the budget ended.
// Contract: Spend returns false once the steps are used up, and from then on. A Metered container that would exceed the
// bytes throws std::bad_alloc, as it does where the machine has no more: an engine gives up at either.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_METER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_METER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <new>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "spec/linearizability/check.h"

namespace lockstep::linearizability {

class Meter {
 public:
  explicit Meter(const Budget& budget, const Expired* expired = nullptr) : budget_(budget), expired_(expired) {}

  bool Spend(uint64_t steps) {
    steps_ += steps;
    if (expired_ != nullptr && steps_ >= next_look_) Look();
    return !exhausted();
  }
  bool Hold(uint64_t bytes) {
    bytes_ += bytes;
    return !exhausted();
  }
  void Release(uint64_t bytes) { bytes_ -= bytes; }
  bool HasRoomFor(uint64_t bytes) const { return bytes <= budget_.bytes && bytes_ <= budget_.bytes - bytes; }
  bool exhausted() const { return steps_ > budget_.steps || bytes_ > budget_.bytes; }
  uint64_t steps() const { return steps_; }

  // A meter for a part of the work: at most so many steps, of what is left here. Its steps are to be spent here, too.
  Meter Part(uint64_t steps) const {
    const uint64_t steps_left = budget_.steps - std::min(budget_.steps, steps_);
    return Meter({std::min(steps, steps_left), budget_.bytes - std::min(budget_.bytes, bytes_)}, expired_);
  }

 private:
  static constexpr uint64_t kStepsBetweenLooks = 1 << 14;

  void Look() {
    next_look_ = steps_ + kStepsBetweenLooks;
    if (*expired_ && (*expired_)()) budget_.steps = 0;
  }

  Budget budget_;
  const Expired* expired_;
  uint64_t steps_ = 0;
  uint64_t next_look_ = 0;
  uint64_t bytes_ = 0;
};

// An allocator that holds what it hands out in a meter. Without one it counts nothing. Where `refuses`, it throws
// std::bad_alloc rather than exceed the budget.
template <typename T, bool refuses>
class CountingAllocator {
 public:
  using value_type = T;
  template <typename U>
  struct rebind {
    using other = CountingAllocator<U, refuses>;
  };

  CountingAllocator() = default;
  CountingAllocator(Meter* meter) : meter_(meter) {}  // NOLINT(google-explicit-constructor): as containers take it
  template <typename U>
  CountingAllocator(const CountingAllocator<U, refuses>& other)  // NOLINT(google-explicit-constructor)
      : meter_(other.meter()) {}

  T* allocate(size_t count) {
    if (count > std::numeric_limits<size_t>::max() / (2 * sizeof(T))) throw std::bad_alloc();
    if (refuses && meter_ != nullptr && !meter_->HasRoomFor(BytesOf(count))) throw std::bad_alloc();
    T* const memory = std::allocator<T>().allocate(count);
    if (meter_ != nullptr) meter_->Hold(BytesOf(count));
    return memory;
  }
  void deallocate(T* memory, size_t count) {
    std::allocator<T>().deallocate(memory, count);
    if (meter_ != nullptr) meter_->Release(BytesOf(count));
  }

  Meter* meter() const { return meter_; }
  template <typename U>
  bool operator==(const CountingAllocator<U, refuses>& other) const {
    return meter_ == other.meter();
  }

 private:
  static constexpr size_t kOverhead = 16;  // What the heap keeps beside each piece.
  static size_t BytesOf(size_t count) { return count * sizeof(T) + kOverhead; }

  Meter* meter_ = nullptr;
};

template <typename T>
using Metered = CountingAllocator<T, true>;
template <typename T>
using MeteredVector = std::vector<T, Metered<T>>;

// Abseil's tables do not survive an allocation that fails while they grow. So these count and never refuse, and whoever
// inserts calls MakeRoom before.
template <typename T, typename Hash = typename absl::flat_hash_set<T>::hasher, typename Equal = std::equal_to<T>>
using MeteredSet = absl::flat_hash_set<T, Hash, Equal, CountingAllocator<T, false>>;
template <typename K, typename V>
using MeteredMap =
    absl::flat_hash_map<K, V, typename absl::flat_hash_map<K, V>::hasher, typename absl::flat_hash_map<K, V>::key_equal,
                        CountingAllocator<std::pair<const K, V>, false>>;

// Throws std::bad_alloc if one more element would make the table grow, and there is no memory for that.
template <typename Table>
void MakeRoom(const Table& table, const Meter& meter) {
  const size_t capacity = table.capacity();
  if (table.size() + 1 < capacity - capacity / 8) return;
  const size_t bytes = (2 * capacity + 16) * (sizeof(typename Table::value_type) + 1);
  if (!meter.HasRoomFor(bytes)) throw std::bad_alloc();
  // Whether the machine has it, too.
  std::allocator<char>().deallocate(std::allocator<char>().allocate(bytes), bytes);
}

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_METER_H_
