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
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

struct ServiceContext;

class Quota {
 public:
  explicit Quota(ServiceContext& context);

  // Returns the number of bytes that count against ServiceOptions::quota_bytes.
  int64_t UsedBytes() const;
  // Returns true if `call` may store `bytes` of its own, and `copied_bytes` that it copies in memory.
  // Otherwise it ends or postpones the call.
  bool Admits(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t copied_bytes = 0);
  // Does the same for a request of `request_bytes` that adds metadata.
  bool AdmitsMetadata(const std::shared_ptr<RpcControl>& call, size_t request_bytes);
  // Registers a stream that reads the current state at its client's pace, until the result is destroyed. Compactions
  // free no memory meanwhile. If that fills the quota, `abort` is called with the reason, and must release the state.
  using Abort = std::function<void(const RpcStatus&)>;
  std::shared_ptr<void> AddReader(Abort abort);
  // Must be called after commands have been applied.
  void OnApplied();

 private:
  struct Write {
    std::weak_ptr<RpcControl> call;
    int64_t bytes;
  };
  struct Reader {
    std::weak_ptr<Abort> abort;
    int64_t freed_bytes;  // This was `freed_bytes_` at its start.
  };

  int64_t MetadataBytes() const;
  // Counts a write until its call ends. Returns false instead if all such writes would exceed `room`.
  bool Reserve(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t room);
  void ChargeData();
  void AbortReaders();
  void RaiseAlarm();

  ServiceContext& context_;
  MemoryCharge data_;
  std::vector<Write> writes_;
  int64_t write_bytes_ = 0;
  size_t open_writes_ = 0;  // This many writes remained when the ended ones were last removed.
  std::vector<Reader> readers_;
  int64_t freed_bytes_ = 0;  // Sums all decreases of the store's size.
  // These hold the sizes at the previous call of OnApplied.
  int64_t store_bytes_ = 0;
  int64_t znode_bytes_ = 0;
  // The size of the users and roles is cached, with the counts of restores and of changes for which it holds.
  mutable int64_t auth_bytes_ = 0;
  mutable std::pair<uint64_t, uint64_t> auth_state_;
  bool is_raising_ = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_H_
