#include "server/sim/member/checks/idle_checks.h"

#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/image.h"
#include "runtime/limits/memory_budget.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/sim/member/clients/monitor.h"
#include "sim/server_disk.h"

namespace lockstep::sim::member {

std::string FindClientResource(const Host& host) {
  const server::Daemon& daemon = *host.server()->daemon();
  std::vector<std::string> gauges = {
      "etcd_server_proposals_pending",       "lockstep_reads_waiting",  "lockstep_client_connections",
      "lockstep_client_connections_limited", "lockstep_calls_waiting",  "lockstep_calls_admitted",
      "lockstep_pinned_revisions",           "lockstep_memory_waiting", "etcd_debugging_mvcc_watcher_total"};
  for (const std::string_view account : runtime::kAccountNames) {
    if (account != "data") gauges.push_back("lockstep_memory_bytes{account=\"" + std::string(account) + "\"}");
  }
  if (daemon.settings().zookeeper.is_enabled()) {
    gauges.insert(gauges.end(), {"lockstep_zookeeper_watches", "lockstep_zookeeper_requests_in_flight",
                                 "lockstep_zookeeper_connections", "lockstep_zookeeper_writes_admitted"});
  }
  const std::string page = daemon.WriteMetrics();
  std::string held;
  for (const std::string& gauge : gauges) {
    const std::optional<double> value = ReadMetric(page, gauge);
    if (value != 0)
      absl::StrAppend(&held, held.empty() ? "" : ", ", gauge, " is ",
                      value.has_value() ? absl::StrCat(*value) : "missing");
  }
  return held;
}

bool LacksSnapshots(const Host& host) {
  const State& state = *host.state();
  const uint64_t interval = state.options.snapshot_interval_entries;
  return interval != 0 && state.applied_index > state.snapshot.last_included.index + 2 * interval;
}

std::optional<std::string> ImageOf(const Host& host) {
  try {
    kvsm::Image image(host.store());
    std::string bytes;
    for (std::string piece; !(piece = image.Read(1 << 20)).empty();) bytes += piece;
    return bytes;
  } catch (const ProcessExit&) {
    return std::nullopt;
  }
}

}  // namespace lockstep::sim::member
