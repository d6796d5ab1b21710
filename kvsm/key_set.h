// KeySet is a union of key ranges. It can check whether it contains a whole range, such as [b, d).
#ifndef LOCKSTEP_KVSM_KEY_SET_H_
#define LOCKSTEP_KVSM_KEY_SET_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/container/btree_set.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

class KeySet {
 public:
  explicit KeySet(const std::vector<KeyRange>& ranges);

  // Returns true if the set contains every possible key of `range`. For an empty range, only its start key is checked.
  bool Contains(const KeyRange& range) const;
  // Returns true if the set contains all of `keys`. Takes O(ranges * log keys) time.
  bool ContainsAll(const absl::btree_set<std::string>& keys) const;

 private:
  // An Interval holds the keys in [begin, end). It has no upper bound if `end` is unset.
  struct Interval {
    std::string begin;
    std::optional<std::string> end;
  };
  static Interval IntervalOf(const KeyRange& range);
  // Returns the interval that contains `key`, or null.
  const Interval* Find(const std::string& key) const;

  std::vector<Interval> intervals_;  // The intervals are sorted, and neither overlap nor touch.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_KEY_SET_H_
