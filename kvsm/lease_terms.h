// LeaseTerms stores the TTL and deadline of each lease. It provides cheap point-in-time views, for snapshots and
// listings.
//
// The leases are stored by id in copy-on-write pages, so creating a view (Freeze) copies only one pointer per page.
#ifndef LOCKSTEP_KVSM_LEASE_TERMS_H_
#define LOCKSTEP_KVSM_LEASE_TERMS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/btree_map.h"

namespace lockstep::kvsm {

struct LeaseTerm {
  int64_t id = 0;
  int64_t ttl_seconds = 0;
  int64_t deadline_millis = 0;
};

// FrozenLeases is a point-in-time view of the leases, in id order. Any thread may read it.
class FrozenLeases {
 public:
  // Returns the next lease, or null at the end.
  const LeaseTerm* Next();
  void Rewind() { page_ = at_ = 0; }

 private:
  friend class LeaseTerms;

  std::vector<std::shared_ptr<const std::vector<LeaseTerm>>> pages_;
  size_t page_ = 0;
  size_t at_ = 0;
};

class LeaseTerms {
 public:
  static constexpr size_t kPageMax = 256;

  // Adds or replaces a lease. A page is split once it holds max(2, page_max) leases.
  void Set(const LeaseTerm& term, size_t page_max);
  // Requires: the lease exists.
  void Erase(int64_t id);
  FrozenLeases Freeze() const;

 private:
  struct Page {
    std::shared_ptr<std::vector<LeaseTerm>> terms = std::make_shared<std::vector<LeaseTerm>>();
    mutable bool is_frozen = false;
  };
  using Pages = absl::btree_map<int64_t, Page>;

  // Returns the page for `id`, after copying it if a frozen view shares it.
  Pages::iterator Own(int64_t id);

  Pages pages_;  // Each page is keyed by the largest lease id that it may hold.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_LEASE_TERMS_H_
