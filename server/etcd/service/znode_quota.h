// ZnodeQuota raises the NOSPACE alarm when the writes of ZooKeeper's clients exceed the quota.
//
// ZooKeeper writes bypass the etcd services, which check each write against the quota. The leader therefore checks the
// store's size after it has applied them, so writes that are already in the log can overshoot the quota.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_

#include <cstdint>

#include "server/etcd/service/context.h"

namespace lockstep::runtime {

class ZnodeQuota {
 public:
  explicit ZnodeQuota(ServiceContext& context) : context_(context) {}

  // Called after commands have been applied. It makes no synchronous call into the Raft node.
  void OnApplied();

 private:
  void RaiseAlarm();

  ServiceContext& context_;
  int64_t znode_bytes_ = 0;  // Holds the total size of the znodes at the last call of OnApplied.
  bool is_raising_ = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_
