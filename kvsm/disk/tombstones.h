// Tombstones: ranges of keys that have been deleted as a whole, without a look at any of their keys.
//
//     stretches:   | a b c | d e f | g h i | j k l |        deleting [b, k) at revision 9:
//     deletions:       b c  [ 3 keys ] [ 3 keys ] j         9.0 9.1, tombstones for 9.2 to 9.4 and 9.5 to 9.7, 9.8
//
// A tombstone stands for one deletion of each key that was in its range just before its revision, in the keys' order.
// Later, in the background, it is expanded: these deletions are written one by one, and it shrinks from its front.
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
  // What the names of their rows begin with.
  static constexpr std::string_view kRow = "\1t";

  std::string begin;
  std::string end;  // Empty: it has none.
  Revision revision = 0;
  uint32_t sub = 0;      // Of its first deletion.
  uint32_t end_sub = 0;  // Behind its last one.

  // Its keys from `first` on, without their values.
  KeyRange From(std::string_view first) const {
    return (end.empty() ? KeyRange::From(first) : KeyRange::Between(first, end)).WithValues(false);
  }
  // Stays the same while it shrinks.
  std::string RowName() const;
  std::string ToRow() const;
  // Nothing: the row is damaged.
  static std::optional<Tombstone> FromRow(std::string_view row);
};

// Their ranges do not overlap.
class Tombstones {
 public:
  bool empty() const { return by_begin_.empty(); }
  // The one whose range has `key`; null: there is none.
  const Tombstone* Over(std::string_view key) const;
  // Whether one of them has deleted this version by revision `at`.
  bool Hide(const VersionView& version, Revision at) const;
  bool Overlap(const Tombstone& other) const;
  // The first one that has a deletion at `position` or later; null: there is none.
  const Tombstone* FirstFrom(ChangePosition position) const;

  // Requires: !Overlap(tombstone).
  void Add(Tombstone tombstone);
  // Removes the oldest one. Requires: !empty().
  Tombstone TakeFirst();

 private:
  std::map<std::string, Tombstone, std::less<>> by_begin_;
  std::map<std::pair<Revision, uint32_t>, std::string> begins_;  // By revision and end_sub.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_TOMBSTONES_H_
