// Garbage: how many bytes compactions will set free, by stretches of revisions.
//
// A compaction must say at once how large the state is after it, long before the collector has removed anything. It
// takes whole stretches from here, and reads the changes of its last stretch alone.
#ifndef LOCKSTEP_KVSM_DISK_GARBAGE_H_
#define LOCKSTEP_KVSM_DISK_GARBAGE_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "absl/functional/function_ref.h"

namespace lockstep::kvsm {

class Garbage {
 public:
  // Stretch number n has the revisions from n * kRevisions on. Part of the format on disk.
  static constexpr int64_t kRevisions = 1024;

  bool empty() const { return bytes_.empty(); }
  // If there is no stretch, the first one will be that of `revision`.
  void BeginAt(int64_t revision);
  // A compaction at `revision` or later sets `bytes` more free; fewer, if they are negative. Requires: the revision is
  // not before the first stretch.
  void Add(int64_t revision, int64_t bytes);

  // Whether a compaction at `revision` sets all of the first stretch free.
  bool FirstEndsBy(int64_t revision) const { return !empty() && first_revision() + kRevisions <= revision + 1; }
  bool FirstContains(int64_t revision) const { return !empty() && first_ == revision / kRevisions; }
  int64_t first_revision() const { return first_ * kRevisions; }
  // Removes the first stretch, and returns its bytes. Requires: !empty().
  int64_t TakeFirst();

  // Visits the stretches that have changed since the last call; those that were removed have no bytes.
  void TakeChanged(absl::FunctionRef<void(int64_t stretch, std::optional<int64_t> bytes)> visitor);
  // Takes a stretch back at a start. Requires: they come in their order.
  void Load(int64_t stretch, int64_t bytes);

 private:
  std::deque<int64_t> bytes_;  // Of the stretches from number first_ on.
  int64_t first_ = 0;
  std::set<int64_t> changed_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_GARBAGE_H_
