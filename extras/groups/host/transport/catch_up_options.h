// CatchUpOptions limits how many groups of a process catch up at once.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_OPTIONS_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::runtime {

// These options limit concurrent catch-ups. A replica counts as catching up while it receives a snapshot, or
// entries that are far behind its leader's commit index.
struct CatchUpOptions {
  // This many groups may catch up on this process at once. A higher value makes better use of a fast network and disk,
  // and a lower value leaves more bandwidth to the groups that are up to date.
  size_t groups_max = 4;
  // A replica that lacks more than about this many bytes of committed entries counts as catching up, and so needs
  // one of the `groups_max` permits (slots).
  uint64_t lag_bytes = 4 << 20;
  // A group loses its catch-up permit after this long without progress. Choose at least ten heartbeat intervals.
  int64_t stall_micros = 2'000'000;
  // If other groups are waiting, a group gives up its catch-up permit after this long. Its transfer resumes where
  // it stopped once it gets a permit again, and it then has twice as long, up to 64 times this time.
  int64_t time_slice_micros = 30'000'000;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_CATCH_UP_OPTIONS_H_
