// These hints ask the processor to load memory into its cache. They have no other effect, and accept any pointer.
//
// In a process with many idle groups, each group's state has left the cache by its next heartbeat. Prefetching loads
// the cache lines in parallel, which is much faster than taking one cache miss after another.
#ifndef LOCKSTEP_RUNTIME_PREFETCH_H_
#define LOCKSTEP_RUNTIME_PREFETCH_H_

#include <cstddef>

namespace lockstep::runtime {

// Loads the cache line that `address` points into.
inline void PrefetchLine(const void* address) {
  __builtin_prefetch(address);
  // This empty statement counts as a side effect. Without it, GCC removes calls to functions that only prefetch.
  __asm__ __volatile__("");
}

// Loads the memory from `begin` up to `end`.
inline void PrefetchRange(const void* begin, const void* end) {
  constexpr ptrdiff_t kLineBytes = 64;
  const auto* const bytes = static_cast<const char*>(begin);
  const ptrdiff_t size = static_cast<const char*>(end) - bytes;
  for (ptrdiff_t offset = 0; offset < size; offset += kLineBytes) PrefetchLine(bytes + offset);
  if (size > 0) PrefetchLine(bytes + size - 1);
}

template <typename Object>
void PrefetchObjects(const Object* first, size_t count = 1) {
  PrefetchRange(first, first + count);
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PREFETCH_H_
