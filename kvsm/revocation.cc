#include "kvsm/revocation.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kvsm/cache_misses.h"

namespace lockstep::kvsm {
namespace {

// Counting a range can cost as much as reading this many keys, so it does not pay for fewer.
constexpr size_t kStrideKeys = 2048;
constexpr size_t kNamesPerUnit = 16;

}  // namespace

Revocation::Revocation(Store& store, Leases& leases, LeaseId id, bool may_drop_rows)
    : store_(store), keys_(leases.Take(id).keys), stride_(store.engine().work().Threshold(kStrideKeys)) {
  if (keys_.size() < stride_) {
    singles_ = keys_.size();
    return;
  }
  is_detached_ = may_drop_rows;
  if (is_detached_) leases.DetachAll(id);
}

bool Revocation::Step(const Slice& slice) {
  while (!keys_.empty() || !end_.empty()) {
    if (slice.is_over()) return true;
    if (singles_ == 0 && !keys_.empty()) {
      if (!CacheMisses::Attempt(store_.engine().work(), [this] { ExtendRange(); })) return true;
    } else if (!end_.empty()) {
      if (Delete(KeyRange::Between(begin_, end_), slice)) return true;
      end_.clear();
    } else {
      if (Delete(KeyRange::One(*keys_.begin()), Slice::Whole(store_.engine().work()))) return true;
      keys_.erase(keys_.begin());
      --singles_;
    }
  }
  return false;
}

void Revocation::ExtendRange() {
  if (!is_contiguous_.has_value()) {
    is_contiguous_ = HasExactly(KeyRange::Between(*keys_.begin(), *keys_.rbegin()), keys_.size() - 1);
  }
  const size_t count = std::min(stride_, keys_.size());
  store_.engine().work().Spend(1 + count / kNamesPerUnit);
  const auto after = std::next(keys_.begin(), static_cast<ptrdiff_t>(count));
  std::string end = *std::prev(after) + '\0';
  if (end_.empty()) begin_ = *keys_.begin();
  if (!*is_contiguous_ && !HasExactly(KeyRange::Between(end_.empty() ? begin_ : end_, end), count)) {
    singles_ = count;
    return;
  }
  end_ = std::move(end);
  keys_.erase(keys_.begin(), after);
}

bool Revocation::HasExactly(const KeyRange& range, size_t keys) const {
  return store_.engine().Count(range, kNewest) == static_cast<int64_t>(keys);
}

// Returns true if keys of `range` remain, from `begin_` on.
bool Revocation::Delete(KeyRange range, const Slice& slice) {
  range.wants_values = false;
  range.wants_leases = !is_detached_;
  std::string next;
  const bool has_more = store_.DeleteSome(
      range, slice, [](const VersionView&) { return true; }, next);
  begin_ = std::move(next);
  return has_more;
}

}  // namespace lockstep::kvsm
