#include "server/sim/member/command_line.h"

#include "absl/strings/str_cat.h"
#include "sim/settings.h"

namespace lockstep::sim::member {
namespace {

std::string NameOf(uint32_t server) { return absl::StrCat("m", server); }

void DrawSettings(const World& world, server::Settings& options) {
  using Of = server::Settings;
  Settings<Of> draws(world, "Settings", options);
  draws.Declare("heartbeat_micros", &Of::heartbeat_micros);
  draws.Declare("election_timeout_micros", &Of::election_timeout_micros);
  draws.Declare("snapshot_entries", &Of::snapshot_entries);
  draws.Declare("recording_bytes", &Of::recording_bytes);
  draws.Declare("backups_are_images", &Of::backups_are_images);
  draws.Declare("client_buffer_bytes_max", &Of::client_buffer_bytes_max);
  draws.Declare("checks_state_at_start", &Of::checks_state_at_start);
  draws.Declare("state_check_interval_micros", &Of::state_check_interval_micros);
  draws.Declare("threshold_divisor", &Of::threshold_divisor);
  draws.Declare("learners_max", &Of::learners_max);
  draws.Draw("calls_max", &Of::calls_max, {16});
  draws.Draw("progress_notify_micros", &Of::progress_notify_micros, {300'000});
  draws.Draw("memory_bytes", &Of::memory_bytes, {8 << 20, 32 << 20});
  // The engine's cache counts as data.
  if (options.memory_bytes != 0) options.cache_bytes = options.memory_bytes / 8;
}

// Returns true while the members are short of memory, which is a third of the time in a run whose clients stall.
bool IsMemoryShort(const Context& context) {
  const World& world = context.world;
  return world.MayStrike(Fault::kStalledClient) && world.now / context.pace_micros() % 6 >= 4;
}

}  // namespace

std::string PeerUrl(uint32_t server) { return "http://" + StackWires::Address(server); }

std::string ClientAddress(uint32_t server, const ClusterRecord& cluster) {
  return absl::StrCat(StackWires::HostName(server), ":", 2000 + cluster.number);
}

std::string ZooKeeperAddress(uint32_t server, const ClusterRecord& cluster) {
  return absl::StrCat(StackWires::HostName(server), ":", 2181 + cluster.number);
}

std::string MetricsAddress(uint32_t server) { return StackWires::HostName(server) + ":2381"; }

std::string AdminServerAddress(uint32_t server) { return StackWires::HostName(server) + ":8080"; }

bool HasZooKeeperPort(const Context& context, uint32_t server, const CommandLine& line) {
  return (context.tuning.zookeeper_servers & Only(server)) != 0 && !line.is_old_release;
}

server::Settings SettingsOf(const Context& context, uint32_t server, const ClusterRecord& cluster,
                            const CommandLine& line) {
  const Scenario& scenario = context.world.scenario;
  server::Settings settings;
  settings.name = NameOf(server);
  settings.data_dir = kDataDirectory;
  settings.listen_clients = {{.address = ClientAddress(server, cluster)}};
  settings.client_urls = {server::FormatUrl(settings.listen_clients.front())};
  settings.listen_metrics = {{.address = MetricsAddress(server)}};
  settings.listen_peers = {{.address = StackWires::Address(server)}};
  settings.peer_urls = {PeerUrl(server)};
  settings.names_peer_urls = true;
  for (const uint32_t other : line.initial_cluster) settings.initial_cluster[NameOf(other)] = {PeerUrl(other)};
  settings.names_cluster = true;
  settings.joins = line.joins;
  settings.is_observer = line.is_observer;
  if (context.tuning.has_observers) settings.learners_max = kObserversMax + 1;
  settings.forces_new_cluster = line.forces_new_cluster;
  settings.keeps_on_disk = line.uses_disk_engine;
  if (line.is_old_release) settings.cluster_version_max = context.tuning.old_release_version;
  if (HasZooKeeperPort(context, server, line)) {
    settings.zookeeper = {.address = ZooKeeperAddress(server, cluster),
                          .options = context.tuning.zookeeper,
                          .admin_urls = {{.address = AdminServerAddress(server)}}};
  }

  settings.bcrypt_cost = 4;
  // A run with the manual's default timeout passes no flag, and so checks that default too.
  if (scenario.election_timeout_micros != 1'000'000) {
    settings.heartbeat_micros = scenario.heartbeat_micros;
    settings.election_timeout_micros = scenario.election_timeout_micros;
  }
  settings.snapshot_entries = scenario.options.snapshot_interval_entries;
  settings.recording_bytes = context.tuning.recording_bytes;
  settings.records_answers = settings.recording_bytes != 0;
  settings.client_buffer_bytes_max = kClientBufferBytes;
  settings.response_bytes_max = kClientBufferBytes / 2;
  settings.is_memory_short = [&context] { return IsMemoryShort(context); };
  settings.state_check_interval_micros = 1'500'000 + 8 * scenario.round_micros();
  settings.compaction_micros = context.tuning.compacts_by_time ? 1'000'000 : 0;
  settings.compaction_revisions = context.tuning.compacts_by_time ? 0 : 20;
  settings.manages_quota = context.tuning.has_typed_clients;
  settings.keepalive_interval_micros = 1'000'000;
  settings.keepalive_timeout_micros = 2'000'000 + 2 * scenario.steady_link_micros;
  if (context.tuning.jwt_method != nullptr) {
    settings.auth_token = absl::StrCat("jwt,ttl=", 3 + 8 * scenario.round_micros() / 1'000'000,
                                       "s,sign-method=", context.tuning.jwt_method, ",priv-key=", kJwtKeyPath);
  }
  if (context.tuning.restricts_hosts) settings.hosts = {StackWires::HostName(server)};
  settings.origins = {context.tuning.restricts_hosts ? kTrustedOrigin : "*"};
  settings.backups_are_images = context.tuning.backups_are_images;
  settings.checks_state_at_start = context.tuning.checks_state_at_start;
  settings.threshold_divisor = context.tuning.threshold_divisor;
  settings.segment_bytes = scenario.segment_bytes;
  if (scenario.has_disturbances()) settings.progress_notify_micros = ProgressNotifyMicros(scenario);
  DrawSettings(context.world, settings);
  if (context.change_settings != nullptr) context.change_settings(settings);
  return settings;
}

}  // namespace lockstep::sim::member
