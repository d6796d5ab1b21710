#include "extras/groups/node/multi_metrics.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/shared_log/shared_log.h"
#include "runtime/node/node_metrics.h"
#include "runtime/prometheus_text.h"

namespace lockstep::runtime {
namespace {

void AddCounter(PrometheusText& page, const char* name, const char* help, uint64_t value) {
  page.Counter(name, help, static_cast<double>(value));
}

void AddGauge(PrometheusText& page, const char* name, const char* help, uint64_t value) {
  page.Gauge(name, help, static_cast<double>(value));
}

void AddReplicaMetrics(PrometheusText& page, std::vector<ReplicaStatus> replicas) {
  const auto labels = [](const ReplicaStatus& replica) {
    return PrometheusText::Labels{{"group", std::to_string(replica.group)}};
  };
  std::vector<LabelledStatus> members;
  std::map<std::string, std::vector<std::pair<const ReplicaStatus*, const MachineReport::Metric*>>> families;
  for (ReplicaStatus& replica : replicas) {
    // A node's own status knows neither the replica's phase nor the report of its state machine.
    replica.node.ready = replica.health();
    replica.node.stopped.Update(replica.failure);
    members.push_back({labels(replica), &replica.node});
    for (const MachineReport::Metric& metric : replica.machine.metrics)
      families[metric.name].emplace_back(&replica, &metric);
  }
  AddStatusMetrics(page, members);
  for (const auto& [name, samples] : families) {
    const std::string& help = samples.front().second->help;
    name.ends_with("_total") ? page.Counter("lockstep_" + name, help) : page.Gauge("lockstep_" + name, help);
    for (const auto& [replica, metric] : samples) page.Value(static_cast<double>(metric->value), labels(*replica));
  }
  page.Gauge("lockstep_replica_failed", "1 if the replica could not be opened or deleted.");
  for (const ReplicaStatus& replica : replicas) page.Value(replica.failure.ok() ? 0 : 1, labels(replica));
  page.Gauge("lockstep_replica_log_bytes", "The replica's records in the shared log that are still needed.");
  for (const ReplicaStatus& replica : replicas)
    page.Value(static_cast<double>(replica.log_live_bytes), labels(replica));
}

void AddLogMetrics(PrometheusText& page, const SharedLogStats& log) {
  AddGauge(page, "lockstep_log_file_bytes", "The size of the shared log's files.", log.file_bytes);
  AddGauge(page, "lockstep_log_live_bytes", "The records in the shared log that a restart needs.", log.live_bytes);
  AddCounter(page, "lockstep_log_syncs_total", "The group commits of the shared log.", log.syncs);
  AddCounter(page, "lockstep_log_commits_total", "The requests that the group commits carried.", log.commits);
  AddCounter(page, "lockstep_log_written_bytes_total", "The bytes written to the shared log.", log.written_bytes);
  AddCounter(page, "lockstep_log_rewritten_bytes_total", "The bytes copied out of old segments.", log.rewritten_bytes);
}

void AddTransportMetrics(PrometheusText& page, const MultiTransportStatistics& transport) {
  AddCounter(page, "lockstep_sent_frames_total", "The frames sent to peers.", transport.sent_frames);
  AddCounter(page, "lockstep_sent_messages_total", "The messages in those frames.", transport.sent_records);
  page.Counter("lockstep_dropped_messages_total", "The peer messages that were dropped, by reason.");
  for (const auto& [reason, count] : {std::pair("over_budget", transport.dropped_over_budget),
                                      std::pair("unknown_group", transport.dropped_unknown_group),
                                      std::pair("other_incarnation", transport.dropped_other_incarnation),
                                      std::pair("old_version", transport.dropped_old_version)}) {
    page.Value(static_cast<double>(count), {{"reason", reason}});
  }
  AddGauge(page, "lockstep_send_queue_bytes", "The bytes that wait to be sent to peers.", transport.queued_bytes);
  AddGauge(page, "lockstep_catching_up", "The replicas that are catching up.", transport.catching_up);
  AddGauge(page, "lockstep_waiting_to_catch_up", "The replicas that wait for their turn to catch up.",
           transport.waiting_to_catch_up);
}

}  // namespace

std::vector<ReplicaStatus> StatusOfReplicas(const GroupSet& groups) {
  std::vector<ReplicaStatus> replicas;
  for (const GroupId group : groups.groups()) {
    if (auto status = groups.status(group); status.has_value()) replicas.push_back(*std::move(status));
  }
  return replicas;
}

std::string MetricsOf(GroupSet& groups, const PlacementStats& placement, const WorkerPool::Stats& workers,
                      const LoopTurns& turns) {
  PrometheusText page;
  AddGauge(page, "lockstep_replicas", "The replicas on this process.", groups.usage().replicas);
  AddLogMetrics(page, groups.log().stats());
  AddTransportMetrics(page, groups.transport().statistics());
  AddTrafficMetrics(page, groups.transport().peers().traffic());
  AddClientMetrics(page, groups.client_evictions());
  AddCounter(page, "lockstep_balanced_leaders_total", "The leaderships given away for balance.",
             placement.leaders_given);
  AddCounter(page, "lockstep_moved_replicas_total", "The moves that this process completed.",
             placement.moves_completed);
  AddCounter(page, "lockstep_rebuilt_replicas_total", "The replicas created in place of damaged ones.",
             placement.rebuilds_begun);
  AddGauge(page, "lockstep_worker_threads", "The threads of the worker pool, including spares.", workers.threads);
  AddGauge(page, "lockstep_blocked_worker_threads", "The threads whose job is taking long.", workers.blocked);
  AddCounter(page, "lockstep_long_loop_iterations_total", "The event loop iterations above 20 ms.", turns.long_count);
  AddReplicaMetrics(page, StatusOfReplicas(groups));
  return page.text();
}

absl::Status HealthOf(const GroupSet& groups) {
  absl::Status status = groups.log().space(groups.usage().request_bytes);
  status.Update(groups.log().stats().rewrite_status);
  if (!status.ok()) return status;
  constexpr size_t kLinesMax = 100;
  size_t count = 0;
  std::string lines;
  for (const ReplicaStatus& replica : StatusOfReplicas(groups)) {
    // A replica that is joining or leaving its group is not expected to serve.
    const bool is_voter = replica.node.configuration.configuration.IsVoter(replica.id) && replica.node.removed.ok();
    const absl::Status health = is_voter ? replica.health() : replica.stopped();
    if (!health.ok() && ++count <= kLinesMax)
      absl::StrAppend(&lines, "\ngroup ", replica.group, ": ", health.message());
  }
  return count == 0 ? status : absl::UnavailableError(absl::StrCat("unhealthy replicas: ", count, lines));
}

}  // namespace lockstep::runtime
