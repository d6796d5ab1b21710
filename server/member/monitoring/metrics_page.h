// MetricsPage renders /metrics, this member's Prometheus metrics.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_METRICS_PAGE_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_METRICS_PAGE_H_

#include <string>

#include "kvsm/disk/database.h"
#include "runtime/group/group.h"
#include "server/etcd/service/services.h"
#include "server/member/client_servers.h"
#include "server/member/environment.h"
#include "server/member/monitoring/certificate_monitor.h"
#include "server/member/monitoring/health_pages.h"
#include "server/member/monitoring/node_monitor.h"
#include "server/member/monitoring/vitals.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"
#include "server/telemetry/metrics.h"
#include "server/telemetry/timed_machine.h"

namespace lockstep::server {

class ZooKeeperPort;

class MetricsPage {
 public:
  // Sources holds the objects from which the metrics are read.
  struct Sources {
    const MemberEnvironment& env;
    const Settings& settings;
    const KvMachine& machine;
    const TimedMachine& timed_machine;
    const Services& services;
    const runtime::Group& node;
    const NodeMonitor& node_watch;
    const ClientServers& clients;
    const CertificateMonitor& certificates;
    const HealthPages& health;
    const Vitals& vitals;
    const ZooKeeperPort* zookeeper = nullptr;  // The port is null if the member has no ZooKeeper address.
  };

  // All sources must outlive this object.
  explicit MetricsPage(const Sources& sources) : from_(sources) {}

  std::string Write() const;

 private:
  void AddServer(MetricsText& metrics) const;
  void AddStorage(MetricsText& metrics) const;
  void AddNetwork(MetricsText& metrics) const;
  void AddCalls(MetricsText& metrics) const;
  void AddZooKeeper(MetricsText& metrics) const;

  const Sources from_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_METRICS_PAGE_H_
