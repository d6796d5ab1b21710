// This file measures the heap through tcmalloc. Without tcmalloc, the heap never counts as full.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_

#include <cstdint>

#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Makes the allocator keep little memory that the pool does not count, and use all that it has before it fails.
void FitHeapToMemoryLimit();

// HeapGuard counts the memory that deletions strand. The allocator keeps blocks of each size on pages of their own, so
// a few surviving values can hold many pages that values of other sizes cannot use.
//
// This class is a function for Settings::is_heap_full. It is not thread-safe.
class HeapGuard {
 public:
  // `log` outlives this object.
  explicit HeapGuard(const LogLines& log) : log_(log) {}

  // Returns true if `resident_bytes` of data and the stranded memory together exceed twice the memory for data.
  bool operator()(int64_t resident_bytes);

 private:
  const LogLines& log_;
  int64_t measured_at_bytes_ = 0;
  bool is_full_ = false;
};

// HeapTrimmer returns free memory to the system once it has been unused for some seconds, or at once if the limit
// falls. A burst would otherwise keep the process at its peak, which a container cannot shrink below.
//
// This class is a function for Settings::trim_heap. It is not thread-safe.
class HeapTrimmer {
 public:
  void operator()(bool has_shrunk);

 private:
  int idle_polls_ = 0;  // Much memory has been free at this many calls in a row.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_
