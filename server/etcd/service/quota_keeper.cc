#include "server/etcd/service/quota_keeper.h"

#include <algorithm>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/maintenance.pb.h"

namespace lockstep::server {

void QuotaKeeper::OnApplied() {
  if (!context_.options.disarms_quota_alarm || context_.options.quota_bytes <= 0) return;
  least_bytes_ = std::min(least_bytes_, context_.quota.UsedBytes());
  if (!timer_.is_set() && HasWork()) timer_.Set(0, [this] { Act(); });
}

bool QuotaKeeper::HasWork() const {
  const kvsm::Machine& keys = context_.keys();
  return keys.HasAlarm(etcdserverpb::NOSPACE) ||
         context_.quota.UsedBytes() - least_bytes_ > context_.quota.limit() - context_.quota.UsedBytes();
}

void QuotaKeeper::Act() {
  if (is_submitting_ || !context_.leads() || !HasWork()) return;
  // A leader that still replays its log sees the sizes and alarms of the past.
  if (!context_.duties.has_begun()) return timer_.Set(context_.options.poll_micros(), [this] { Act(); });
  const kvsm::Machine& keys = context_.keys();
  const auto alarm =
      std::ranges::find_if(keys.alarms(), [](const auto& any) { return any.second == etcdserverpb::NOSPACE; });
  const bool has_alarm = alarm != keys.alarms().end();
  const int64_t history = keys.revision() - keys.compact_revision();
  if (context_.options.compacts_for_quota && history > 0) {
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(keys.revision() - (has_alarm ? 0 : history / 4));
    return Submit(kvsm::CommandKind::kCompact, compaction.SerializeAsString());
  }
  if (!has_alarm || context_.quota.UsedBytes() > context_.quota.limit() / 10 * 9) return;
  etcdserverpb::AlarmRequest disarming;
  disarming.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  disarming.set_memberid(alarm->first);
  disarming.set_alarm(alarm->second);
  Submit(kvsm::CommandKind::kAlarm, disarming.SerializeAsString());
}

void QuotaKeeper::Submit(kvsm::CommandKind kind, const std::string& request) {
  is_submitting_ = true;
  context_.submitter.Submit(context_.access.Own(), kind, request, [this](const RpcStatus& status, const kvsm::Reply&) {
    is_submitting_ = false;
    if (status.ok()) least_bytes_ = context_.quota.UsedBytes();
    timer_.Set(status.ok() ? 0 : context_.options.poll_micros(), [this] { Act(); });
  });
}

}  // namespace lockstep::server
