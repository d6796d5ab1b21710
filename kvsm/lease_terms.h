// LeaseTerms: how long each lease lasts, kept so that all of them can be frozen at once, for a snapshot or a list.
//
// They lie in pages, by id. Freezing copies a pointer for each page; a page is copied before its next change.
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

// The leases of one moment, by id. Any thread may read them.
class FrozenLeases {
 public:
  // Null: there are no more.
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

  // Adds or replaces a lease, and splits its page if that then holds `page_max` leases, or at least two.
  void Set(const LeaseTerm& term, size_t page_max);
  // Requires: there is one.
  void Erase(int64_t id);
  FrozenLeases Freeze() const;

 private:
  struct Page {
    std::shared_ptr<std::vector<LeaseTerm>> terms = std::make_shared<std::vector<LeaseTerm>>();
    mutable bool is_frozen = false;
  };
  using Pages = absl::btree_map<int64_t, Page>;

  // The page for that id, which nobody else sees.
  Pages::iterator Own(int64_t id);

  Pages pages_;  // By the largest id that each may hold.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_LEASE_TERMS_H_
