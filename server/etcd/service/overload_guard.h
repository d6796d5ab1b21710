// OverloadGuard ends a congestion collapse, in which the backlog is so long that every write commits after its caller
// has given up, and the retries keep it so. It then refuses new writes until the backlog is gone. It refuses nothing
// as long as some callers still receive their responses.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_OVERLOAD_GUARD_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_OVERLOAD_GUARD_H_

#include <algorithm>
#include <cstdint>

#include "core/types.h"

namespace lockstep::runtime {

class OverloadGuard {
 public:
  // A collapse is this many writes in a row that end without their callers, over at least `collapse_micros`.
  static constexpr uint64_t kWastedWritesMin = 64;

  explicit OverloadGuard(int64_t collapse_micros) : collapse_micros_(collapse_micros) {}

  // Returns true if a new write may be submitted. The arguments describe this member's log.
  bool Admits(Index applied, Index last) {
    if (open_ == 0 && applied >= std::min(backlog_end_, last)) Reset();
    return !has_collapsed_;
  }

  void OnSubmitted() { ++open_; }

  void OnAnswered() {
    --open_;
    Reset();
  }

  // A write has ended without its caller. If it has timed out, it may still be in the log, whose last index is `last`.
  void OnWasted(int64_t now_micros, Index last) {
    --open_;
    if (wasted_++ == 0) first_wasted_micros_ = now_micros;
    has_collapsed_ = wasted_ >= kWastedWritesMin && now_micros - first_wasted_micros_ >= collapse_micros_;
    backlog_end_ = last;
  }

 private:
  void Reset() {
    wasted_ = 0;
    has_collapsed_ = false;
  }

  const int64_t collapse_micros_;
  uint64_t open_ = 0;
  uint64_t wasted_ = 0;
  int64_t first_wasted_micros_ = 0;
  Index backlog_end_ = 0;
  bool has_collapsed_ = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_OVERLOAD_GUARD_H_
