// ServiceMonitor logs the events of the etcd services. When the cluster first has authentication users or znodes,
// it records that in member.json, for later starts to read. (Older versions that do not support znodes then refuse
// the file.) It stops the member if the Raft log contains a command that this version does not support, or if
// the store outgrows its memory while the others have room.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_SERVICE_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_SERVICE_MONITOR_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "runtime/group/group.h"
#include "server/etcd/service/service_observer.h"
#include "server/member/member_book.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class ServiceMonitor final : public ServiceObserver {
 public:
  // The node starts after this object, and answers these questions of the services.
  struct Queries {
    std::function<std::vector<std::string>()> problems;
    std::function<runtime::Group&()> node;
  };

  // All references must outlive this object.
  ServiceMonitor(const Settings& settings, const LogLines& log, SeldomLines& seldom, MemberBook& book,
                 const KvMachine& machine, const std::function<void(const absl::Status&)>& stop, Queries queries)
      : settings_(settings),
        log_(log),
        seldom_(seldom),
        book_(book),
        machine_(machine),
        stop_(stop),
        queries_(std::move(queries)) {}

  void OnAlarm(uint64_t member, const std::string& type, bool is_active) override;
  void OnClusterVersion(uint32_t version, bool is_downgraded) override;
  void OnStatesDiffer(const std::string& description) override;
  void OnHasUsers() override;
  void OnHasZnodes() override;
  void OnUnsupportedCommand(const absl::Status& why) override { stop_(why); }
  void OnStoreTooLarge(int64_t fitting_bytes, bool must_stop) override;
  std::vector<std::string> Problems() const override { return queries_.problems(); }
  std::optional<absl::Status> SnapshotResult() const override;

 private:
  const Settings& settings_;
  const LogLines& log_;
  SeldomLines& seldom_;
  MemberBook& book_;
  const KvMachine& machine_;
  const std::function<void(const absl::Status&)>& stop_;
  const Queries queries_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_SERVICE_MONITOR_H_
