// Garbage: how many bytes compactions will set free, by stretches of revisions.
//
// A compaction must say at once how large the state is after it, long before the collector has removed anything. It
// takes whole stretches from here, and reads the changes of its last stretch alone. Of a revision with very many
// changes there is a summary, so that these need not be read.
#ifndef LOCKSTEP_KVSM_DISK_GARBAGE_H_
#define LOCKSTEP_KVSM_DISK_GARBAGE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "absl/functional/function_ref.h"

namespace lockstep::kvsm {

class Garbage {
 public:
  // Stretch number n has the revisions from n * kRevisions on. Part of the format on disk.
  static constexpr int64_t kRevisions = 1024;

  // What changes of one revision leave to a compaction at that revision, and what to one at the next.
  struct Freed {
    int64_t at_once = 0;
    int64_t later = 0;
  };

  bool empty() const { return bytes_.empty(); }
  // `revision` is the newest. If there is no stretch, the first one will be its own.
  void BeginAt(int64_t revision);
  // A compaction at `revision` or later sets `bytes` more free; fewer, if they are negative. Requires: the revision is
  // not before the first stretch.
  void Add(int64_t revision, int64_t bytes);
  // The same for changes of `revision`.
  void AddOf(int64_t revision, Freed freed);

  // Keeps a summary of the newest revision.
  void Summarize();
  const std::map<int64_t, Freed>& summaries() const { return summaries_; }
  void DropSummariesBefore(int64_t revision);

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
  // The same two for summaries.
  void TakeChangedSummaries(absl::FunctionRef<void(int64_t revision, const Freed* freed)> visitor);
  void LoadSummary(int64_t revision, Freed freed) { summaries_[revision] = freed; }

 private:
  std::deque<int64_t> bytes_;  // Of the stretches from number first_ on.
  int64_t first_ = 0;
  std::set<int64_t> changed_;
  int64_t newest_ = 0;
  Freed of_newest_;  // Until it has a summary.
  std::map<int64_t, Freed> summaries_;
  std::set<int64_t> changed_summaries_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_GARBAGE_H_
