// Hints that ask the processor to load memory into its cache. They have no other effect, and accept any pointer.
//
// A process with many idle groups finds each group's state cold at every heartbeat. Loading it in parallel takes a
// fraction of the time that one cache miss after the other takes.
#ifndef LOCKSTEP_RUNTIME_PREFETCH_H_
#define LOCKSTEP_RUNTIME_PREFETCH_H_

#include <cstddef>

namespace lockstep::runtime {

// Loads the cache line that `address` points into.
inline void PrefetchLine(const void* address) {
  __builtin_prefetch(address);
  // Without a side effect, GCC removes the calls of functions that only prefetch.
  __asm__ __volatile__("");
}

// Loads `count` objects.
template <typename Object>
void PrefetchObjects(const Object* first, size_t count = 1) {
  constexpr size_t kLineBytes = 64;
  const auto* const bytes = reinterpret_cast<const char*>(first);
  const size_t size = count * sizeof(Object);
  for (size_t offset = 0; offset < size; offset += kLineBytes) PrefetchLine(bytes + offset);
  if (size > 0) PrefetchLine(bytes + size - 1);
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PREFETCH_H_
