// This file measures the heap through tcmalloc. Without tcmalloc, the heap never counts as full.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_

#include <cstdint>

#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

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

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_HEAP_GUARD_H_
