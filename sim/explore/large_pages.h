// Allocates huge pages for the tables that the state-space search accesses randomly. With small pages, about
// every second lookup would miss the TLB.
#ifndef LOCKSTEP_SIM_EXPLORE_LARGE_PAGES_H_
#define LOCKSTEP_SIM_EXPLORE_LARGE_PAGES_H_

#include <sys/mman.h>

#include <cstddef>
#include <cstdlib>
#include <new>

namespace lockstep::sim::explore {

inline constexpr size_t kLargePageBytes = size_t{2} << 20;

// This allocator suits containers that are at least about as large as a huge page.
template <typename T>
struct LargePages {
  using value_type = T;

  LargePages() = default;
  template <typename U>
  LargePages(const LargePages<U>&) {}  // NOLINT(google-explicit-constructor): as containers ask for it.

  T* allocate(size_t count) {
    const size_t bytes = (count * sizeof(T) + kLargePageBytes - 1) / kLargePageBytes * kLargePageBytes;
    void* memory = std::aligned_alloc(kLargePageBytes, bytes);
    if (memory == nullptr) throw std::bad_alloc();
    madvise(memory, bytes, MADV_HUGEPAGE);  // Without huge pages, the search is only slower.
    return static_cast<T*>(memory);
  }
  void deallocate(T* memory, size_t) { std::free(memory); }

  friend bool operator==(const LargePages&, const LargePages&) { return true; }
};

}  // namespace lockstep::sim::explore

#endif  // LOCKSTEP_SIM_EXPLORE_LARGE_PAGES_H_
