// QuotaKeeper makes the leader do what an operator would do about the quota: compact, and disarm the NOSPACE alarm.
//
// Whenever writes have used half of the room that was free, it compacts the older three quarters of the history. Under
// the alarm, it compacts all history, and disarms the alarm once a tenth of the quota is free.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_KEEPER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_KEEPER_H_

#include <cstdint>
#include <string>

#include "server/etcd/service/context.h"

namespace lockstep::server {

class QuotaKeeper {
 public:
  explicit QuotaKeeper(ServiceContext& context) : context_(context), timer_(context.scheduler) {}

  // Called after commands have been applied. It makes no synchronous call into the Raft node.
  void OnApplied();

 private:
  bool HasWork() const;
  void Act();
  void Submit(kvsm::CommandKind kind, const std::string& request);

  ServiceContext& context_;
  int64_t least_bytes_ = 0;  // Holds the store's smallest size since this object last made room.
  bool is_submitting_ = false;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_QUOTA_KEEPER_H_
