#include "server/lockstepd/heap_guard.h"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <string>
#include <utility>

#include "server/member/posix/memory_limit.h"

// These functions are null unless tcmalloc is linked.
extern "C" void MallocExtension_ReleaseToSystem(size_t bytes) __attribute__((weak));
extern "C" int MallocExtension_GetNumericProperty(const char* name, size_t* value) __attribute__((weak));
extern "C" int MallocExtension_SetNumericProperty(const char* name, size_t value) __attribute__((weak));
extern "C" void MallocExtension_MarkThreadIdle() __attribute__((weak));

namespace lockstep::server {
namespace {

size_t HeapProperty(const char* name) {
  size_t bytes = 0;
  if (MallocExtension_GetNumericProperty != nullptr) MallocExtension_GetNumericProperty(name, &bytes);
  return bytes;
}

// Runs when an allocation has failed, which is then repeated. tcmalloc joins neighbouring free pages only if both or
// neither have been returned to the system, and it does not look into the threads' caches.
void JoinFreeMemory() {
  MallocExtension_MarkThreadIdle();
  const size_t free_bytes = HeapProperty("tcmalloc.pageheap_free_bytes");
  MallocExtension_ReleaseToSystem(SIZE_MAX);
  if (HeapProperty("tcmalloc.pageheap_free_bytes") >= free_bytes) throw std::bad_alloc();
}

}  // namespace

void FitHeapToMemoryLimit() {
  if (MallocExtension_SetNumericProperty == nullptr) return;
  // No account is charged for the free blocks that the threads keep.
  constexpr const char* kCacheBytes = "tcmalloc.max_total_thread_cache_bytes";
  constexpr uint64_t kCacheDivisor = 64;
  MallocExtension_SetNumericProperty(kCacheBytes,
                                     std::min<size_t>(HeapProperty(kCacheBytes), MemoryLimit() / kCacheDivisor));
  std::set_new_handler(JoinFreeMemory);
}

bool HeapGuard::operator()(int64_t resident_bytes) {
  // A measurement takes all of the allocator's locks.
  constexpr int64_t kUnmeasuredBytesMax = 1 << 20;
  if (!is_full_ && std::abs(resident_bytes - measured_at_bytes_) < kUnmeasuredBytesMax) return false;
  measured_at_bytes_ = resident_bytes;
  const size_t stranded = HeapProperty("tcmalloc.central_cache_free_bytes");
  const bool was_full = std::exchange(is_full_, resident_bytes + static_cast<int64_t>(stranded) > 2 * MemoryForData());
  if (is_full_ && !was_full) {
    log_.Warn(
        "deletions have fragmented the memory, so the quota counts as exceeded: restart the members one at a time, "
        "then run 'etcdctl alarm disarm'",
        {{"stranded-bytes", std::to_string(stranded)}});
  }
  return is_full_;
}

void HeapTrimmer::operator()(bool has_shrunk) {
  constexpr size_t kKeptBytes = 32 << 20;
  constexpr int kIdlePollsMax = 5;
  // Returning this much holds up the event loop for a few milliseconds.
  constexpr size_t kStepBytes = 64 << 20;
  const size_t free_bytes = HeapProperty("tcmalloc.pageheap_free_bytes");
  idle_polls_ = free_bytes > kKeptBytes ? std::min(idle_polls_ + 1, kIdlePollsMax) : 0;
  if (free_bytes > kKeptBytes && (has_shrunk || idle_polls_ == kIdlePollsMax))
    MallocExtension_ReleaseToSystem(has_shrunk ? free_bytes : std::min(free_bytes - kKeptBytes / 2, kStepBytes));
}

}  // namespace lockstep::server
