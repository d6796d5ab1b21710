// Leases: each ends when log time reaches its deadline, and its keys with it.
//
// Log time is what the leader's proposals say (command.h): it is the same on every node, and passes only while somebody
// leads, so that a lease is the longer the longer there was nobody to keep it alive at.
#ifndef LOCKSTEP_KVSM_LEASES_H_
#define LOCKSTEP_KVSM_LEASES_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "kvsm/engine.h"
#include "kvsm/lease_terms.h"
#include "kvsm/work.h"

namespace lockstep::kvsm {

using LeaseId = int64_t;  // 0: none.

inline constexpr int64_t kLeaseTtlMax = 9'000'000'000;  // Seconds; etcd's.

struct Lease {
  int64_t ttl_seconds = 0;
  int64_t deadline_millis = 0;
  absl::btree_set<std::string> keys;
  int64_t key_bytes = 0;  // Estimates the memory that `keys` takes.
};

class LeaseKeys;

class Leases {
 public:
  // Takes the size of its pages from the thresholds of `work`, which must outlive every later change.
  void UseThresholdsOf(const Work& work) { work_ = &work; }

  // Null: there is no such lease.
  const Lease* Find(LeaseId id) const;
  // Requires: there is no such lease yet.
  void Grant(LeaseId id, int64_t ttl_seconds, int64_t deadline_millis);
  // Puts its deadline off, never forward. Requires: there is such a lease, as below.
  void KeepAlive(LeaseId id, int64_t deadline_millis);
  // Takes it out. Its keys are the caller's to delete.
  Lease Take(LeaseId id);
  // Does at once what Detach would do for each key of a lease that has been taken out.
  void DetachAll(LeaseId id);

  // Returns false if Attach must wait for a load (cache_misses.h), because an earlier lease with this id has left rows.
  bool PrepareAttach(LeaseId id);
  void Attach(LeaseId id, std::string_view key);
  // Nothing, if the lease has gone.
  void Detach(LeaseId id, std::string_view key);

  // Those whose deadline is not after `log_millis`, by deadline, at most `leases_max` and one more.
  std::vector<LeaseId> Expired(int64_t log_millis, size_t leases_max) const;
  const absl::btree_map<LeaseId, Lease>& all() const { return leases_; }
  // Returns an estimate of the memory that the leases and the names of their keys take.
  int64_t bytes() const;
  FrozenLeases Freeze() const { return terms_.Freeze(); }

  // ---- Rows of an engine whose state lasts.
  // Every change from now on is written there, too; null: nowhere.
  void KeepIn(Engine* engine) { engine_ = engine; }
  // Those that are kept there. False: one of them is damaged.
  bool Open(const Engine& engine);

  // Ends them until `slice` is over; false: none are left.
  bool Dismantle(const Slice& slice, Work& work);

 private:
  friend class LeaseKeys;

  void Keep(LeaseId id, const Lease& lease);
  void CountKey(Lease& lease, std::string_view key, int64_t sign);

  absl::btree_map<LeaseId, Lease> leases_;
  absl::btree_set<std::pair<int64_t, LeaseId>> by_deadline_;
  LeaseTerms terms_;
  int64_t key_bytes_ = 0;
  Engine* engine_ = nullptr;
  const Work* work_ = nullptr;
  mutable std::vector<LeaseKeys*> readers_;
};

// The keys that a lease has at one moment, read in slices while later commands change them.
class LeaseKeys {
 public:
  // `leases` outlives it. Requires: there is such a lease.
  LeaseKeys(const Leases& leases, LeaseId id) : leases_(leases), id_(id) { leases_.readers_.push_back(this); }
  ~LeaseKeys() { std::erase(leases_.readers_, this); }
  LeaseKeys(const LeaseKeys&) = delete;
  LeaseKeys& operator=(const LeaseKeys&) = delete;

  // The lease has ended meanwhile: no more can be read.
  bool is_lost() const { return is_lost_; }
  // Goes on, by key, until `slice` is over; true: there is more. Requires: !is_lost().
  bool Read(const Slice& slice, Work& work, absl::FunctionRef<void(std::string_view key)> visitor);

 private:
  friend class Leases;

  void OnChange(LeaseId id, std::string_view key, bool was_attached);

  const Leases& leases_;
  const LeaseId id_;
  std::string next_;
  absl::btree_map<std::string, bool> changed_;  // Keys from `next_` on, and whether the lease had them at that moment.
  bool is_lost_ = false;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_LEASES_H_
