#include "server/lockstepd/heap_guard.h"

#include <cstdlib>
#include <string>
#include <utility>

#include "server/member/posix/memory_limit.h"

// This function is null unless tcmalloc is linked.
extern "C" int MallocExtension_GetNumericProperty(const char* name, size_t* value) __attribute__((weak));

namespace lockstep::runtime {
namespace {

size_t HeapProperty(const char* name) {
  size_t bytes = 0;
  if (MallocExtension_GetNumericProperty != nullptr) MallocExtension_GetNumericProperty(name, &bytes);
  return bytes;
}

}  // namespace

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

}  // namespace lockstep::runtime
