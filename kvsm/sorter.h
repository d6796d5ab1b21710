// Sorter orders the key-value pairs of a sorted range read. It keeps only the first `limit` pairs seen so far (top-k).
#ifndef LOCKSTEP_KVSM_SORTER_H_
#define LOCKSTEP_KVSM_SORTER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

// Every operation takes O(log size) time, so a caller can spread a large sort over many event loop iterations.
class Sorter {
 public:
  // Each kept key-value pair takes this many bytes of memory, apart from the copies of its key and value.
  static constexpr size_t kOverheadBytes = 160;

  // Keeps the first `limit` pairs in the order that `request` asks for. If `copies` is true, it copies keys and values;
  // otherwise the caller keeps them alive. Requires: limit > 0, and `request` asks for an order other than ascending by
  // key.
  Sorter(const etcdserverpb::RangeRequest& request, size_t limit, bool copies);

  // Adds a pair. Pairs that compare equal stay in key order. Requires: keys are added in ascending order.
  void Add(const VersionView& version);
  // Returns true if the sorter has discarded a key-value pair because more than `limit` of them were added.
  bool has_dropped() const { return has_dropped_; }

  bool empty() const { return pairs_.empty(); }
  // Returns the first pair, which is valid until the next Add or Pop. Requires: !empty().
  const VersionView& front() const { return pairs_.begin()->second->version; }
  void Pop();

  // Returns the memory in bytes taken by the key-value pairs that the sorter currently holds.
  size_t bytes() const { return bytes_; }

 private:
  // A Pair is neither copied nor moved, because `version` may point into `copy`.
  struct Pair {
    Pair() = default;
    Pair(const Pair&) = delete;
    Pair& operator=(const Pair&) = delete;

    VersionView version;
    std::string copy;
  };
  // A Rank is the sort key of a key-value pair. The string is used when sorting by value, and the integer otherwise.
  using Rank = std::pair<int64_t, std::string_view>;
  struct Order {
    bool descends;
    bool operator()(const Rank& a, const Rank& b) const { return descends ? b < a : a < b; }
  };
  using Pairs = absl::btree_multimap<Rank, std::unique_ptr<Pair>, Order>;

  Rank RankOf(const VersionView& version) const;
  std::unique_ptr<Pair> Remove(Pairs::iterator at);

  const etcdserverpb::RangeRequest::SortTarget target_;
  const size_t limit_;
  const bool copies_;
  Pairs pairs_;
  int64_t added_ = 0;
  size_t bytes_ = 0;
  bool has_dropped_ = false;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_SORTER_H_
