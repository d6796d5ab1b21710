// Quota counts all that clients can make a member keep, refuses writes that do not fit, and raises the NOSPACE alarm.
//
// Besides keys and znodes, it counts metadata: leases and the names of their keys, users, roles, tokens and alarms.
// ZooKeeper's writes cannot be refused before they are proposed, because a connection's requests must be applied in
// order. The leader therefore checks the size after applying them.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/capacities.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

struct ServiceContext;

class Quota {
 public:
  explicit Quota(ServiceContext& context);

  // Returns ServiceOptions::quota_bytes, or what a majority's memory can hold if that is less.
  int64_t limit() const;
  // Returns the number of bytes that count against that limit.
  int64_t UsedBytes() const;
  // Returns true if `call` may store `bytes` of its own, and `copied_bytes` that it copies in memory.
  // Otherwise it ends or postpones the call.
  bool Admits(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t copied_bytes = 0);
  // Does the same for a request of `request_bytes` that adds metadata.
  bool AdmitsMetadata(const std::shared_ptr<RpcControl>& call, size_t request_bytes);
  // Registers a stream that reads the current state at its client's pace, until the result is destroyed. Compactions
  // free no memory meanwhile. If the history that it holds exceeds HeldBytesMax, `abort` is called in a task of its own
  // with the reason, and must release the state. That counts as an eviction.
  using Abort = std::function<void(const RpcStatus&)>;
  std::shared_ptr<void> AddReader(Abort abort);
  // Does the same for a reader whose client is not ended, because `release` has another way to answer it.
  std::shared_ptr<void> AddYieldingReader(std::function<void()> release);
  // Must be called after commands have been applied.
  void OnApplied();
  // Must be called after garbage has been collected.
  void OnCollected() { ChargeData(); }
  // Must be called when the budget has been resized. The storage engine now takes `cache_bytes`.
  void OnResized(uint64_t cache_bytes);
  Capacities& capacities() { return capacities_; }

 private:
  struct Write {
    std::weak_ptr<RpcControl> call;
    int64_t bytes;
  };
  struct Reader {
    std::weak_ptr<std::function<void()>> release;
    int64_t compacted_bytes;  // This was `compacted_bytes_` at its start.
  };

  int64_t MetadataBytes() const;
  Footprint Measure() const;
  // Returns true if this member's memory cannot take more data, whatever the quota.
  bool IsMemoryExhausted(const Footprint& data) const;
  // Asks for the others' capacities, and reports a store that is too large, for as long as there is reason to.
  void WatchCapacities();
  bool awaits_capacities() const { return capacities_timer_.is_set() && capacities_.awaits_answers(); }
  // Counts a write until its call ends. Returns false instead if all such writes would exceed `room`.
  bool Reserve(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t room);
  void ChargeData();
  // Returns how much the store and the history that readers hold may take together.
  int64_t HeldBytesMax() const;
  void ReleaseReaders();
  void RaiseAlarm();

  ServiceContext& context_;
  Capacities capacities_;
  runtime::Timer capacities_timer_;
  uint64_t cache_bytes_;
  runtime::MemoryCharge data_;
  std::vector<Write> writes_;
  int64_t write_bytes_ = 0;
  size_t open_writes_ = 0;  // This many writes remained when the ended ones were last removed.
  std::vector<Reader> readers_;
  int64_t compacted_bytes_ = 0;    // Sums all increases of the uncollected history.
  int64_t uncollected_bytes_ = 0;  // That history had this size when the data was last charged.
  int64_t znode_bytes_ = 0;        // The znodes had this size at the previous call of OnApplied.
  // The size of the users and roles is cached, with the counts of restores and of changes for which it holds.
  mutable int64_t auth_bytes_ = 0;
  mutable std::pair<uint64_t, uint64_t> auth_state_;
  bool is_raising_ = false;
  bool has_fitted_ = true;  // This member could hold the store when it was last charged.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_H_
