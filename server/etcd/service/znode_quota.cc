#include "server/etcd/service/znode_quota.h"

#include <utility>

#include "kvsm/api/maintenance.pb.h"
#include "kvsm/znodes/state.h"

namespace lockstep::runtime {

void ZnodeQuota::OnApplied() {
  const kvsm::Machine& machine = context_.keys();
  if (machine.znodes() == nullptr) return;
  // Raise the NOSPACE alarm only if the znodes' total size has grown. An alarm that an operator has disarmed then stays
  // off until the next write that adds data, as it does for etcd's keys.
  const int64_t bytes = machine.znodes()->statistics().bytes;
  const bool has_grown = std::exchange(znode_bytes_, bytes) < bytes;
  const int64_t quota = context_.options.quota_bytes;
  if (!has_grown || quota <= 0 || machine.bytes() <= quota) return;
  if (is_raising_ || !context_.duties.has_begun() || machine.HasAlarm(etcdserverpb::NOSPACE)) return;
  is_raising_ = true;
  context_.scheduler.RunAfter(0, [this] { RaiseAlarm(); });
}

void ZnodeQuota::RaiseAlarm() {
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_memberid(context_.self());
  alarm.set_alarm(etcdserverpb::NOSPACE);
  context_.submitter.Submit(context_.access.Own(), kvsm::CommandKind::kAlarm, alarm.SerializeAsString(),
                            [this](const RpcStatus&, const kvsm::Reply&) { is_raising_ = false; });
}

}  // namespace lockstep::runtime
