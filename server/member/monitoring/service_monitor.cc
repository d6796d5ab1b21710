#include "server/member/monitoring/service_monitor.h"

#include "absl/strings/str_cat.h"
#include "kvsm/cluster_version.h"
#include "runtime/driver/driver.h"
#include "server/etcd/service/member_id.h"
#include "server/member/service_options.h"

namespace lockstep::server {

void ServiceMonitor::OnAlarm(uint64_t member, const std::string& type, bool is_active) {
  const std::string id = absl::StrCat(absl::Hex(member));
  const std::string name = member == 0 ? "unknown" : book_.NameOf(NodeOf(member));
  if (!is_active) return log_.Info("alarm cleared", {{"alarm", type}, {"member", id}, {"name", name}});
  const char* const corruption_remedy =
      member != 0 ? "replace the member, then run 'etcdctl alarm disarm'"
                  : "no majority has the same state: compare the members with 'etcdctl endpoint hashkv --cluster' and "
                    "replace those that are wrong, or restore a backup";
  const char* const remedy =
      type == "CORRUPT"
          ? corruption_remedy
          : "delete znodes, delete keys and compact, or raise --quota-backend-bytes, then run "
            "'etcdctl alarm disarm'. An embedded server has ServerOptions::quota_bytes, and disarms the alarm itself";
  log_.Warn("alarm raised", {{"alarm", type}, {"member", id}, {"name", name}, {"remedy", remedy}});
}

void ServiceMonitor::OnClusterVersion(uint32_t version, bool is_downgraded) {
  if (!is_downgraded) return log_.Info("cluster version", {{"version", absl::StrCat(version)}});
  log_.Warn(version >= kvsm::kClusterVersionChecks
                ? "the cluster is downgraded"
                : "the cluster is downgraded, and members do not compare their states until the downgrade is cancelled",
            {{"version", absl::StrCat(version)}});
}

void ServiceMonitor::OnStatesDiffer(const std::string& description) {
  log_.Error("the members' states differ", {LogLines::Private("hashes", description)});
}

void ServiceMonitor::OnStoreTooLarge(int64_t fitting_bytes, bool must_stop) {
  seldom_.Warn(kStoreTooLarge,
               {{"fitting-bytes", absl::StrCat(fitting_bytes)}, {"remedy", RemedyForLargeStore(settings_)}});
  if (must_stop) stop_(CannotHoldStore(settings_));
}

std::optional<absl::Status> ServiceMonitor::SnapshotResult() const {
  const runtime::Driver* const driver = queries_.node().driver();
  if (driver == nullptr) return absl::OkStatus();
  if (driver->is_taking_snapshot()) return std::nullopt;
  return driver->snapshot_error();
}

void ServiceMonitor::OnHasUsers() {
  const absl::Status status = book_.KeepHasUsers();
  if (status.ok()) return;
  log_.Warn("cannot record that the cluster has users; after a restart, status requests may be served without login",
            {{"why", std::string(status.message())}});
}

void ServiceMonitor::OnHasZnodes() {
  book_.KeepHasZnodes([&log = log_](const absl::Status& status) {
    if (status.ok()) return;
    log.Warn("cannot record that the cluster has znodes; never start release 0.1.0 on this data directory",
             {{"why", std::string(status.message())}});
  });
}

}  // namespace lockstep::server
