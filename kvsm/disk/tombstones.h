// A tombstone deletes a whole range of keys without reading them. It stands for one deletion, in key order, for each
// key that was in its range just before its revision. Each deletion has its own sub-revision (sequence number within
// the revision).
//
// This example deletes the range [b, k). Keys are grouped in buckets (key_counts.h), and each bucket that lies entirely
// inside the range gets a tombstone. The other keys are deleted one by one.
//
//     buckets:         | a b c |   d e f   |   g h i   | j k l |
//     deleted as:          b c   tombstone   tombstone   j
//     sub-revisions:       0 1     2 3 4       5 6 7     8
//
// A tombstone is later expanded in the background: its deletions are written one by one, and the start of its range
// advances past them.
#ifndef LOCKSTEP_KVSM_DISK_TOMBSTONES_H_
#define LOCKSTEP_KVSM_DISK_TOMBSTONES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

struct Tombstone {
  // The name of every tombstone row starts with this prefix.
  static constexpr std::string_view kRow = "\1t";

  std::string begin;
  std::string end;  // An empty `end` means that the range has no upper bound.
  Revision revision = 0;
  uint32_t sub = 0;      // The first key in the range [begin, end) is deleted at this sub-revision.
  uint32_t end_sub = 0;  // The tombstone's last key is deleted at the sub-revision end_sub - 1.

  // Returns the part of the tombstone's key range that starts at the key `first`. A scan of it reads no values.
  KeyRange From(std::string_view first) const {
    return (end.empty() ? KeyRange::From(first) : KeyRange::Between(first, end)).WithValues(false);
  }
  // Returns the name of the row that stores this tombstone. The name stays the same when `begin` advances, which
  // happens as the tombstone is replaced with per-key deletions.
  std::string RowName() const;
  std::string ToRow() const;
  // Returns nullopt if the row is corrupt.
  static std::optional<Tombstone> FromRow(std::string_view row);
};

// Tombstones is a set of range tombstones whose key ranges do not overlap.
class Tombstones {
 public:
  bool empty() const { return by_begin_.empty(); }
  // Returns the tombstone that covers `key`, or null.
  const Tombstone* Over(std::string_view key) const;
  // Returns true if a tombstone has deleted `version` at or before revision `at`.
  bool Hide(const VersionView& version, Revision at) const;
  bool Overlap(const Tombstone& other) const;
  // Returns the first tombstone that deletes a key at or after the (revision, sub-revision) `position`, or null.
  const Tombstone* FirstFrom(ChangePosition position) const;

  // Adds a range tombstone. Requires: its key range overlaps no tombstone in this set.
  void Add(Tombstone tombstone);
  // Removes and returns the oldest tombstone. Requires: !empty().
  Tombstone TakeFirst();

 private:
  std::map<std::string, Tombstone, std::less<>> by_begin_;
  // Maps each tombstone's (revision, end_sub) to the start of its range, under which by_begin_ stores it.
  std::map<std::pair<Revision, uint32_t>, std::string> begins_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_TOMBSTONES_H_
