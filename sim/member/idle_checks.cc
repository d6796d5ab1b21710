#include "sim/member/idle_checks.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"

namespace lockstep::sim::member {

std::string FindClientResource(const Context& context, const Host& host) {
  std::vector<const char*> gauges = {"etcd_server_proposals_pending",  "lockstep_reads_waiting",
                                     "lockstep_zookeeper_watches",     "lockstep_zookeeper_requests_in_flight",
                                     "lockstep_zookeeper_connections", "lockstep_zookeeper_buffer_bytes"};
  // Only TCP's keep-alive, which is not simulated, ends a half-open connection of HTTP/1.
  if (context.world.counters.faults[Fault::kHalfOpen] == 0) {
    gauges.insert(gauges.end(), {"lockstep_client_buffer_bytes", "etcd_debugging_mvcc_watcher_total"});
  }
  const std::string page = host.server()->daemon()->WriteMetrics();
  for (const char* gauge : gauges) {
    const size_t at = page.find(absl::StrCat("\n", gauge, " "));
    if (at == std::string::npos) continue;
    std::string line = page.substr(at + 1, page.find('\n', at + 1) - at - 1);
    if (!line.ends_with(" 0")) return line;
  }
  return "";
}

bool LacksSnapshots(const Host& host) {
  const State& state = *host.state();
  const uint64_t interval = state.options.snapshot_interval_entries;
  return interval != 0 && state.applied_index > state.snapshot.last_included.index + 2 * interval;
}

}  // namespace lockstep::sim::member
