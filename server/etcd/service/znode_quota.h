// ZnodeQuota raises the NOSPACE alarm when the writes of ZooKeeper's clients exceed the quota.
//
// Those writes pass no service that could check them one by one. The leader therefore looks at the state after it has
// applied them, and the writes that are already in the log can overshoot the quota.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_

#include <cstdint>

#include "server/etcd/service/context.h"

namespace lockstep::runtime {

class ZnodeQuota {
 public:
  explicit ZnodeQuota(ServiceContext& context) : context_(context) {}

  // Called after commands have been applied. Does not call the node.
  void OnApplied();

 private:
  void RaiseAlarm();

  ServiceContext& context_;
  int64_t znode_bytes_ = 0;  // Holds the total size of the znodes at the last call of OnApplied.
  bool is_raising_ = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ZNODE_QUOTA_H_
