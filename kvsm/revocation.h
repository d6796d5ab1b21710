// A Revocation ends one lease, and deletes its keys in their order. Keys that are adjacent in the store are deleted as
// a range, which both engines do much faster than one key after another.
#ifndef LOCKSTEP_KVSM_REVOCATION_H_
#define LOCKSTEP_KVSM_REVOCATION_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/container/btree_set.h"
#include "kvsm/leases.h"
#include "kvsm/store.h"

namespace lockstep::kvsm {

class Revocation {
 public:
  // `may_drop_rows` is true if every member can open a state after Engine::DropRows. Requires: the lease exists.
  Revocation(Store& store, Leases& leases, LeaseId id, bool may_drop_rows);

  // Deletes keys until `slice` is over, or the cache is missed. Returns true if more remain.
  bool Step(const Slice& slice);

 private:
  // Moves the next `stride_` keys into the range, unless other keys lie between them.
  void ExtendRange();
  bool HasExactly(const KeyRange& range, size_t keys) const;
  bool Delete(KeyRange range, const Slice& slice);

  Store& store_;
  absl::btree_set<std::string> keys_;  // Holds the remaining keys after the range.
  const size_t stride_;
  bool is_detached_ = false;
  std::optional<bool> is_contiguous_;  // No other key lies between any two keys of the lease.
  size_t singles_ = 0;                 // This many of `keys_` are to be deleted one by one.
  // The range [begin_, end_) has only keys of the lease. There is none while `end_` is empty.
  std::string begin_;
  std::string end_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_REVOCATION_H_
