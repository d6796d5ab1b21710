#include "server/member/monitoring/metrics_page.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "kvsm/members.h"
#include "kvsm/znodes/state.h"
#include "runtime/protos/descriptors.h"
#include "server/etcd/service/member_id.h"
#include "server/member/space_guard.h"
#include "server/member/zookeeper_port.h"

namespace lockstep::server {
namespace {

std::string_view CodeName(size_t code) {
  static constexpr std::string_view kNames[] = {
      "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
      "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
      "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
      "DataLoss", "Unauthenticated"};
  return kNames[code];
}

// As gRPC's own metrics call the kinds of methods; empty: nothing is known of it.
std::string_view TypeOf(const std::string& method) {
  std::string name = method.substr(1);
  std::replace(name.begin(), name.end(), '/', '.');
  const auto* known = runtime::WirePool().FindMethodByName(name);
  if (known == nullptr) return "";
  if (known->client_streaming()) return known->server_streaming() ? "bidi_stream" : "client_stream";
  return known->server_streaming() ? "server_stream" : "unary";
}

void AddMemory(MetricsText& metrics, const runtime::MemoryBudget& memory) {
  const auto add_accounts = [&metrics](const auto& bytes_of) {
    for (size_t i = 0; i < runtime::kAccountNames.size(); ++i) {
      metrics.Value(static_cast<double>(bytes_of(static_cast<runtime::Account>(i))),
                    {{"account", std::string(runtime::kAccountNames[i])}});
    }
  };
  metrics.Gauge("lockstep_memory_bytes", "Memory that is charged to each account of the budget.");
  add_accounts([&memory](runtime::Account account) { return memory.used(account); });
  metrics.Gauge("lockstep_memory_limit_bytes", "The size to which each account could grow now.");
  const size_t pool_bytes = memory.limits().total_bytes;
  add_accounts([&](runtime::Account account) {
    return account == runtime::Account::kData ? memory.limits().usual_data_bytes()
                                              : memory.used(account) + memory.room(account);
  });
  metrics.Gauge("lockstep_memory_pool_bytes", "The memory that all accounts share.", static_cast<double>(pool_bytes));
  metrics.Gauge("lockstep_memory_waiting", "Requests and responses that wait for memory.",
                static_cast<double>(memory.waiting()));
  metrics.Gauge(
      "lockstep_client_buffer_bytes", "Bytes of requests, open calls and responses buffered for clients.",
      static_cast<double>(memory.held(runtime::Account::kRequests) + memory.held(runtime::Account::kResponses)));
  metrics.Counter("lockstep_client_buffer_refusals_total", "Requests and watches that were refused for lack of memory.",
                  static_cast<double>(memory.refusals()));
  metrics.Counter("lockstep_client_buffer_evictions_total", "Streams and connections that were ended to free memory.",
                  static_cast<double>(memory.evictions()));
  metrics.Counter("lockstep_responses_too_large_total", "Responses that were refused for their size.",
                  static_cast<double>(memory.responses_too_large()));
}

}  // namespace

std::string MetricsPage::Write() const {
  MetricsText metrics;
  AddServer(metrics);
  AddStorage(metrics);
  AddNetwork(metrics);
  AddZooKeeper(metrics);
  from_.vitals.AddMetrics(metrics);
  from_.env.AddProcessMetrics(metrics);
  return metrics.text();
}

void MetricsPage::AddServer(MetricsText& metrics) const {
  const runtime::NodeStatus status = from_.node.status();
  const ServiceFigures figures = from_.services.figures();
  const bool leads = status.role == Role::kLeader;
  metrics.Gauge("etcd_server_has_leader", "Whether a leader is known.", figures.has_leader);
  metrics.Gauge("etcd_server_is_leader", "Whether this member leads.", leads);
  metrics.Gauge("etcd_server_is_learner", "Whether this member is a learner.",
                status.configuration.configuration.learners.contains(status.id));
  metrics.Counter("etcd_server_leader_changes_seen_total", "How often the leader has changed.",
                  static_cast<double>(from_.node_watch.leader_changes()));
  metrics.Gauge("lockstep_writes_slowed", "Whether this leader slows writes down until a member has caught up.",
                from_.node_watch.slows_writes());
  metrics.Gauge("etcd_server_proposals_pending", "Commands whose end is open.",
                static_cast<double>(figures.proposals_open));
  metrics.Gauge("etcd_server_proposals_committed_total", "The last entry that is decided.",
                static_cast<double>(status.commit_index));
  metrics.Gauge("etcd_server_proposals_applied_total", "The last entry that is applied.",
                static_cast<double>(status.applied_index));
  metrics.Counter("etcd_server_proposals_failed_total", "Commands that failed.",
                  static_cast<double>(figures.proposals_failed));
  metrics.Counter("etcd_server_health_success", "Health checks that succeeded.",
                  static_cast<double>(from_.health.successes()));
  metrics.Counter("etcd_server_health_failures", "Health checks that failed.",
                  static_cast<double>(from_.health.failures()));
  metrics.Gauge("etcd_server_quota_backend_bytes", "Bytes above which writes are refused.",
                static_cast<double>(from_.services.quota_bytes()));
  metrics.Gauge("etcd_server_id", "This member.");
  metrics.Value(1, {{"server_id", HexId(status.id)}});
  metrics.Gauge("etcd_server_version", "The version that clients are told.");
  metrics.Value(1, {{"server_version", from_.settings.advertised_version}});
  metrics.Gauge("etcd_cluster_version", "The version that the cluster speaks.");
  metrics.Value(1, {{"cluster_version",
                     from_.settings.advertised_version.substr(0, from_.settings.advertised_version.rfind('.'))}});
  metrics.Histogram("etcd_disk_wal_fsync_duration_seconds", "Writes of the log, until they are on the disk.",
                    from_.node_watch.latency().syncs());
  metrics.Histogram("etcd_disk_backend_commit_duration_seconds",
                    "Batches of commands, until the store has them. It has no file of its own.",
                    from_.timed_machine.applied());
  metrics.Histogram("etcd_server_apply_duration_seconds", "Batches of commands being applied.",
                    from_.timed_machine.applied());
  metrics.Gauge("etcd_mvcc_db_total_size_in_bytes",
                "The size in use, or that of the disk engine's files if it is larger.",
                static_cast<double>(from_.machine.stored_bytes()));
  metrics.Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Keys and values, versions included.",
                static_cast<double>(from_.machine.used_bytes()));
  metrics.Gauge("etcd_debugging_mvcc_keys_total", "Keys.", static_cast<double>(figures.keys));
  metrics.Gauge("etcd_debugging_mvcc_current_revision", "The latest revision.", static_cast<double>(figures.revision));
  metrics.Gauge("etcd_debugging_mvcc_compact_revision", "The latest compaction.",
                static_cast<double>(figures.compact_revision));
  metrics.Gauge("etcd_debugging_mvcc_watcher_total", "Watches.", static_cast<double>(figures.watches));
  metrics.Gauge("etcd_debugging_mvcc_slow_watcher_total", "Watches that are behind.",
                static_cast<double>(figures.watches_behind));
  metrics.Gauge("lockstep_calls_waiting", "Calls that wait for admission.", static_cast<double>(figures.calls_waiting));
  metrics.Gauge("lockstep_calls_admitted", "Calls that have been admitted and not answered.",
                static_cast<double>(figures.calls_admitted));
  metrics.Gauge("lockstep_pinned_revisions", "Revisions that readers keep from being compacted.",
                static_cast<double>(figures.pinned_revisions));
  metrics.Gauge("lockstep_cluster_version", "The replicated cluster version.", figures.cluster_version);
  metrics.Counter("lockstep_state_checks_passed_total", "Corruption checks in which a majority confirmed this member.",
                  static_cast<double>(figures.state_checks_passed));
  metrics.Gauge("lockstep_leases", "Leases.", static_cast<double>(figures.leases));
  metrics.Gauge("lockstep_reads_waiting", "Reads that wait until the state is fresh.",
                static_cast<double>(figures.reads_waiting));
  metrics.Counter("lockstep_commands_applied_total", "Commands applied since the start.",
                  static_cast<double>(from_.timed_machine.commands()));
  metrics.Gauge("lockstep_term", "The term.", static_cast<double>(status.term));
  metrics.Gauge("lockstep_log_first_index", "The first entry in the log.", static_cast<double>(status.first_index));
  metrics.Gauge("lockstep_log_last_index", "The last entry in the log.", static_cast<double>(status.last_index));
  metrics.Gauge("lockstep_log_durable_index", "The last entry on the disk.", static_cast<double>(status.durable_index));
  metrics.Gauge("lockstep_snapshot_index", "The last entry in the snapshot.",
                static_cast<double>(status.snapshot.last_included.index));
  metrics.Gauge("lockstep_founders_awaited", "Founders that must be met before this member takes part.",
                static_cast<double>(status.awaited.size()));
  metrics.Gauge(
      "lockstep_storage_ok", "Whether the disk works.",
      status.storage.ok() && from_.vitals.Checks()["disk"].empty() && CheckSpace(from_.node, from_.machine).ok());
}

void MetricsPage::AddZooKeeper(MetricsText& metrics) const {
  const auto gauge = [&metrics](const char* name, const char* help, int64_t value) {
    metrics.Gauge(name, help, static_cast<double>(value));
  };
  const auto counter = [&metrics](const char* name, const char* help, int64_t value) {
    metrics.Counter(name, help, static_cast<double>(value));
  };
  const znodes::State* const state = from_.machine.state()->znodes();
  if (state == nullptr && from_.zookeeper == nullptr) return;
  const znodes::Statistics tree = state == nullptr ? znodes::Statistics() : state->statistics();
  gauge("lockstep_zookeeper_znodes", "Znodes.", tree.nodes);
  gauge("lockstep_zookeeper_ephemerals", "Ephemeral znodes.", tree.ephemerals);
  gauge("lockstep_zookeeper_sessions", "ZooKeeper sessions in the cluster.", tree.sessions);
  gauge("lockstep_zookeeper_data_bytes", "The size of the znodes that counts against the quota.", tree.bytes);
  if (from_.zookeeper == nullptr) return;
  const zookeeper::ServerStatistics server = from_.zookeeper->statistics();
  gauge("lockstep_zookeeper_serving", "Whether this member accepts ZooKeeper sessions.",
        from_.zookeeper->status().why_unavailable.empty() && !server.defers_clients ? 1 : 0);
  gauge("lockstep_zookeeper_connections", "Open ZooKeeper connections.", server.connections);
  gauge("lockstep_zookeeper_requests_in_flight", "Unanswered ZooKeeper requests.", server.requests_in_flight);
  gauge("lockstep_zookeeper_watches", "ZooKeeper watches on this member.", server.watches);
  gauge("lockstep_zookeeper_writes_admitted", "ZooKeeper writes that wait for their turn or have it.",
        server.writes_admitted);
  gauge("lockstep_zookeeper_buffer_bytes", "Memory in the buffers of ZooKeeper connections.", server.buffer_bytes);
  counter("lockstep_zookeeper_packets_received_total", "ZooKeeper packets received.", server.packets_received);
  counter("lockstep_zookeeper_packets_sent_total", "ZooKeeper packets sent.", server.packets_sent);
  counter("lockstep_zookeeper_connections_dropped_total",
          "ZooKeeper connections that this member has closed for a reason that it logs.", server.connections_dropped);
  counter("lockstep_zookeeper_sessions_expired_total", "ZooKeeper sessions that this member has expired.",
          server.sessions_expired);
}

// Of --storage-engine=disk.
void MetricsPage::AddStorage(MetricsText& metrics) const {
  const auto* const disk = dynamic_cast<const kvsm::DiskDatabase*>(&from_.machine.storage());
  if (disk == nullptr) return;
  const kvsm::DiskStatistics figures = disk->figures();
  metrics.Gauge("lockstep_storage_file_bytes", "The size of the disk engine's files.",
                static_cast<double>(figures.file_bytes));
  metrics.Gauge("lockstep_storage_memory_bytes", "Memory in use of --cache-bytes.",
                static_cast<double>(figures.memory_bytes));
  metrics.Counter("lockstep_storage_lookups_total", "Keys looked up: found in memory, or looked for in files.");
  metrics.Value(static_cast<double>(figures.key_hits), {{"found", "memory"}});
  metrics.Value(static_cast<double>(figures.key_misses), {{"found", "files"}});
  metrics.Counter("lockstep_storage_blocks_read_total", "Blocks of files read: from memory, or from the disk.");
  metrics.Value(static_cast<double>(figures.block_hits), {{"from", "memory"}});
  metrics.Value(static_cast<double>(figures.block_misses), {{"from", "disk"}});
  metrics.Gauge("lockstep_storage_debt_bytes", "To be written again in the background before the files are in order.",
                static_cast<double>(figures.debt_bytes));
  metrics.Counter("lockstep_storage_stalled_seconds_total", "How long writes had to wait for the background.",
                  static_cast<double>(figures.stalled_micros) / 1e6);
}

void MetricsPage::AddNetwork(MetricsText& metrics) const {
  const HttpCounters& counters = from_.clients.service().counters;
  metrics.Counter("etcd_network_client_grpc_received_bytes_total", "Bytes received from clients.",
                  static_cast<double>(counters.received_bytes));
  metrics.Counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients.",
                  static_cast<double>(counters.sent_bytes));
  from_.node_watch.peers().AddMetrics(metrics, from_.node.options().id, from_.node.traffic(),
                                      from_.node_watch.latency().round_trips());
  metrics.Counter("lockstep_refused_total", "Calls that were refused: of whom no certificate was accepted.");
  metrics.Value(static_cast<double>(from_.clients.refused()), {{"from", "clients"}});
  metrics.Value(static_cast<double>(from_.node_watch.refused()), {{"from", "members"}});
  from_.certificates.AddMetrics(metrics);
  metrics.Gauge("lockstep_client_connections", "Connections of clients.", static_cast<double>(counters.connections));
  metrics.Counter("lockstep_client_accept_paused_seconds_total", "How long new clients had to wait for want of files.",
                  static_cast<double>(from_.clients.accept_paused_micros()) / 1e6);
  metrics.Gauge("lockstep_client_connections_limited", "Connections whose calls wait in their clients for a turn.",
                static_cast<double>(from_.clients.limited_connections()));
  metrics.Counter("lockstep_client_connections_closed_total", "Connections that the server has closed unasked.");
  for (size_t i = 0; i < kCloseReasons.size(); ++i)
    metrics.Value(static_cast<double>(counters.closed[i]), {{"reason", std::string(kCloseReasons[i].label)}});
  AddMemory(metrics, *from_.services.memory());
  AddCalls(metrics);
}

void MetricsPage::AddCalls(MetricsText& metrics) const {
  using Method = HttpCounters::Method;
  const HttpService& service = from_.clients.service();
  const auto each =
      [&service](const std::function<void(const Method& method, const MetricsText::Labels& labels)>& write) {
        // Those that nobody has called, too: otherwise nobody could tell that something begins to happen.
        for (const auto& [name, method] : service.methods.all()) {
          const auto counted = service.counters.methods.find(name);
          const size_t slash = name.rfind('/');
          write(counted == service.counters.methods.end() ? Method{} : counted->second,
                {{"grpc_type", std::string(TypeOf(name))},
                 {"grpc_service", name.substr(1, slash - 1)},
                 {"grpc_method", name.substr(slash + 1)}});
        }
      };
  struct Family {
    std::string_view name;
    std::string_view help;
    uint64_t Method::*count;
  };
  for (const Family& family :
       {Family{"grpc_server_started_total", "Calls begun.", &Method::begun},
        Family{"grpc_server_msg_received_total", "Messages received.", &Method::received_messages},
        Family{"grpc_server_msg_sent_total", "Messages sent.", &Method::sent_messages}}) {
    metrics.Counter(family.name, family.help);
    each([&](const Method& method, const MetricsText::Labels& labels) {
      metrics.Value(static_cast<double>(method.*family.count), labels);
    });
  }
  metrics.Counter("grpc_server_handled_total", "Calls ended.");
  each([&metrics](const Method& method, MetricsText::Labels labels) {
    labels.emplace_back("grpc_code", "");
    for (size_t code = 0; code < method.ended.size(); ++code) {
      // Prometheus sees no increase in a series that appears only with its first failures.
      if (method.begun == 0 && code != 0) continue;
      labels.back().second = CodeName(code);
      metrics.Value(static_cast<double>(method.ended[code]), labels);
    }
  });
  metrics.Histogram("grpc_server_handling_seconds", "Calls, from their beginning to their end.");
  each([&metrics](const Method& method, const MetricsText::Labels& labels) {
    if (method.begun > 0) metrics.Value(method.took, labels);
  });
}

}  // namespace lockstep::server
