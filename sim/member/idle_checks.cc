#include "sim/member/idle_checks.h"

#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "sim/member/monitor.h"

namespace lockstep::sim::member {

std::string FindClientResource(const Host& host) {
  const runtime::Daemon& daemon = *host.server()->daemon();
  std::vector<const char*> gauges = {"etcd_server_proposals_pending", "lockstep_reads_waiting",
                                     "lockstep_client_connections", "lockstep_client_buffer_bytes",
                                     "etcd_debugging_mvcc_watcher_total"};
  if (daemon.settings().zookeeper.is_enabled()) {
    gauges.insert(gauges.end(), {"lockstep_zookeeper_watches", "lockstep_zookeeper_requests_in_flight",
                                 "lockstep_zookeeper_connections", "lockstep_zookeeper_buffer_bytes"});
  }
  const std::string page = daemon.WriteMetrics();
  for (const char* gauge : gauges) {
    const std::optional<double> value = ReadMetric(page, gauge);
    if (value != 0) return absl::StrCat(gauge, " is ", value.has_value() ? absl::StrCat(*value) : "missing");
  }
  return "";
}

bool LacksSnapshots(const Host& host) {
  const State& state = *host.state();
  const uint64_t interval = state.options.snapshot_interval_entries;
  return interval != 0 && state.applied_index > state.snapshot.last_included.index + 2 * interval;
}

}  // namespace lockstep::sim::member
