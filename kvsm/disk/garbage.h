// Garbage tracks how many bytes an MVCC compaction will free. It keeps one total for each bucket, which is a range of
// consecutive revisions.
//
// A compaction must report the new size of the state at once, long before the collector has removed anything. It adds
// up the totals of the buckets that it covers completely, and reads change records only for the bucket that contains
// its target revision. For a revision with very many changes, Garbage also keeps that revision's own totals (a
// summary), so that its changes need not be read.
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
  // Bucket n starts at revision n * kRevisions. This constant is part of the on-disk format.
  static constexpr int64_t kRevisions = 1024;

  // Freed holds the bytes that one revision's changes make obsolete. A compaction at that revision frees `at_once`, and
  // a compaction at the next revision frees `later`.
  struct Freed {
    int64_t at_once = 0;
    int64_t later = 0;
  };

  bool empty() const { return bytes_.empty(); }
  // Starts the accounting for the changes of `revision`, which becomes the newest revision. If there are no buckets
  // yet, the bucket that contains `revision` becomes the first.
  void BeginAt(int64_t revision);
  // Records that an MVCC compaction to `revision` or later frees `bytes` more bytes. `bytes` may be negative. Requires:
  // `revision` >= first_revision().
  void Add(int64_t revision, int64_t bytes);
  // Records the bytes that the changes of `revision` make obsolete. A compaction at `revision` frees `freed.at_once`,
  // and a compaction at `revision` + 1 also frees `freed.later`.
  void AddOf(int64_t revision, Freed freed);

  // Stores how many bytes the newest revision makes obsolete, so that a compaction need not read that revision's
  // changes.
  void Summarize();
  const std::map<int64_t, Freed>& summaries() const { return summaries_; }
  void DropSummariesBefore(int64_t revision);

  // Returns true if an MVCC compaction to `revision` frees all the garbage in the oldest bucket (range of revisions).
  bool FirstEndsBy(int64_t revision) const { return !empty() && first_revision() + kRevisions <= revision + 1; }
  bool FirstContains(int64_t revision) const { return !empty() && first_ == revision / kRevisions; }
  int64_t first_revision() const { return first_ * kRevisions; }
  // Removes the oldest bucket (range of revisions), and returns the number of garbage bytes counted in it. Requires:
  // !empty().
  int64_t TakeFirst();

  // Visits the buckets that have changed since the last call. For a removed bucket, `bytes` is nullopt.
  void TakeChanged(absl::FunctionRef<void(int64_t bucket, std::optional<int64_t> bytes)> visitor);
  // Restores a bucket at startup. Requires: buckets are loaded in ascending order.
  void Load(int64_t bucket, int64_t bytes);
  // These methods work like TakeChanged and Load, but for the per-revision totals (summaries) instead of the buckets.
  void TakeChangedSummaries(absl::FunctionRef<void(int64_t revision, const Freed* freed)> visitor);
  void LoadSummary(int64_t revision, Freed freed) { summaries_[revision] = freed; }

 private:
  std::deque<int64_t> bytes_;  // Holds the freeable bytes of each bucket, starting with bucket first_.
  int64_t first_ = 0;
  std::set<int64_t> changed_;
  int64_t newest_ = 0;
  // Counts the bytes that the changes of revision `newest_` make obsolete. Summarize copies these counts into
  // `summaries_`, where they are updated from then on.
  Freed of_newest_;
  std::map<int64_t, Freed> summaries_;
  std::set<int64_t> changed_summaries_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_GARBAGE_H_
