#include "extras/groups/sim/tuning.h"

#include <algorithm>
#include <initializer_list>

namespace lockstep::sim::multi {
namespace {

template <typename T>
T DrawOneOf(Choices& choices, std::initializer_list<T> values) {
  return values.begin()[choices.Below(values.size())];
}

runtime::ReplicaOptions DrawReplicaOptions(Choices& choices, const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  runtime::ReplicaOptions replica;
  runtime::DriverOptions& driver = replica.driver;
  driver.core = scenario.options;
  // Messages are kept small enough to fit within the smallest limit on buffered outgoing bytes. Snapshot chunks are
  // kept small enough that most snapshots need several.
  driver.core.append_bytes_max = std::min<uint64_t>(driver.core.append_bytes_max, 1024);
  driver.core.append_entries_max = std::min<uint32_t>(driver.core.append_entries_max, 32);
  driver.core.snapshot_chunk_bytes = std::clamp<uint32_t>(driver.core.snapshot_chunk_bytes / 4, 1, 1024);
  driver.requests.command_bytes_max = 4096;
  driver.election_timeout_micros = election;
  driver.heartbeat_micros = std::max(scenario.heartbeat_micros, election / 5);
  driver.payload_cache_bytes = scenario.payload_cache_bytes;
  driver.inputs_per_turn_max = scenario.inputs_per_turn_max;
  driver.apply_commands_max = scenario.apply_commands_max;
  driver.apply_timeout_micros = DrawOneOf<int64_t>(choices, {0, 4 * election});
  replica.member_poll_micros = election;
  replica.state_check_micros = DrawOneOf<int64_t>(choices, {0, 0, 10 * scenario.pace_micros()});
  return replica;
}

runtime::GroupSetOptions DrawProcessOptions(Choices& choices, const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  runtime::GroupSetOptions options;
  options.cluster = 0x5eed;
  options.replica = DrawReplicaOptions(choices, scenario);
  options.deletes_removed_replicas = choices.Below(3) != 2;
  options.requests_max = DrawOneOf<uint64_t>(choices, {256, 64});
  options.payload_cache_bytes = DrawOneOf<uint64_t>(choices, {32 << 20, 2000});
  options.log_live_bytes_max = DrawOneOf<uint64_t>(choices, {0, 2000, 8000});
  options.segment_bytes = DrawOneOf<uint64_t>(choices, {4096, 4096, 4096, 8192, 16384});
  options.spare_bytes_max = DrawOneOf<uint64_t>(choices, {0, 8192, 32768});
  options.rewrite_step_bytes = DrawOneOf<uint64_t>(choices, {1, 200, 4096});
  options.catch_up.groups_max = DrawOneOf<size_t>(choices, {1, 1, 2});
  options.catch_up.lag_bytes = DrawOneOf<uint64_t>(choices, {300, 4 << 20});
  options.catch_up.stall_micros = 4 * election;
  options.catch_up.time_slice_micros = DrawOneOf<int64_t>(choices, {4 * election, 60 * election});
  options.send_bytes_max = DrawOneOf<uint64_t>(choices, {256 << 20, 256 << 20, 8192});
  options.reconnect_min_micros = election / 10;
  options.reconnect_max_micros = election;
  options.hello_timeout_micros = 2 * election;
  return options;
}

runtime::objects::ObjectOptions DrawObjectOptions(Choices& choices, const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  runtime::objects::ObjectOptions options;
  options.packs.pack_bytes = DrawOneOf<uint64_t>(choices, {1024, 2048, 8192});
  options.packs.step_bytes = DrawOneOf<uint64_t>(choices, {300, 4096});
  options.free_bytes_min = DrawOneOf<uint64_t>(choices, {0, 4096});
  options.upload_timeout_micros =
      DrawOneOf<int64_t>(choices, {4, 12}) * scenario.pace_micros() + 16 * scenario.round_micros();
  options.maintenance_micros = election / 2;
  options.reclaim_micros = DrawOneOf<int64_t>(choices, {election, 5 * election});
  options.compaction_delay_micros = DrawOneOf<int64_t>(choices, {0, election});
  options.scrub_interval_micros = DrawOneOf<int64_t>(choices, {0, 4 * election});
  options.scrub_bytes_per_second = 100'000'000'000 / static_cast<uint64_t>(election);
  options.fetch_batch_bytes = DrawOneOf<uint64_t>(choices, {1, 600});
  options.fetch_timeout_micros = election;
  options.disk_timeout_micros = 3 * election;
  return options;
}

client::MultiCallerOptions MakeCallerOptions(const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  client::MultiCallerOptions options;
  options.caller.connection.reconnect_min_micros = election / 10;
  options.caller.connection.reconnect_max_micros = election;
  options.caller.connection.connect_timeout_micros = 2 * election;
  options.caller.connection.ping_micros = election / 2;
  options.caller.connection.silence_micros = 2 * election;
  options.caller.default_timeout_micros = std::max(scenario.request_timeout_micros, 2 * election);
  options.caller.retry_micros = std::max<int64_t>(election / 10, 2);
  options.unknown_group_micros = election;
  return options;
}

// A few busy groups rewrite their packs as early and as often as the options allow. Their scrubs soon
// reveal a damaged chunk.
void AimAtPacks(Tuning& tuning, int64_t election) {
  tuning.aims_at_packs = true;
  tuning.first_groups = 2;
  tuning.object_group_ppm = 1'000'000;
  tuning.objects.packs.rewrite_live_percent = 90;
  tuning.objects.reclaim_micros = election;
  tuning.objects.scrub_interval_micros = 2 * election;
}

// Slow links matter only for large objects, so the limits must admit those.
void DrawSlowLinks(Choices& choices, Tuning& tuning) {
  tuning.link_bytes = DrawOneOf<size_t>(choices, {128 << 10, 160 << 10});
  tuning.objects.fetch_batch_bytes = tuning.link_bytes << choices.Below(3);
  tuning.objects.free_bytes_min = 0;
  tuning.process.send_bytes_max = 256 << 20;
  tuning.process.replica.driver.requests.command_bytes_max = tuning.link_bytes;
  tuning.process.replica.driver.core.uncommitted_bytes_max = 256 << 20;
}

// Each new pack and each segment takes syncs of its own, so on slow disks they must hold more than one batch.
void UseLargeFiles(Tuning& tuning) {
  tuning.objects.packs.pack_bytes = 4 << 20;
  tuning.objects.packs.step_bytes = runtime::objects::ObjectOptions().packs.step_bytes;
  tuning.process.segment_bytes = 64 << 10;
  tuning.process.rewrite_step_bytes = runtime::GroupSetOptions().rewrite_step_bytes;
}

}  // namespace

Tuning DrawTuning(Choices& choices, const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  Tuning tuning;
  tuning.process = DrawProcessOptions(choices, scenario);
  tuning.placement.balances_leaders = choices.Below(4) != 3;
  tuning.placement.balance_micros = 2 * election;
  tuning.placement.transfers_max = DrawOneOf<uint32_t>(choices, {1, 8});
  tuning.placement.move_poll_micros = election / 4;
  // This option must exceed the time to restore a snapshot, which takes several syncs.
  tuning.placement.move_stall_micros = 10 * scenario.pace_micros();
  tuning.objects = DrawObjectOptions(choices, scenario);
  tuning.caller = MakeCallerOptions(scenario);
  tuning.caller.groups_max = DrawOneOf<size_t>(choices, {100, 100, 2});
  tuning.object_client.chunk_bytes = DrawOneOf<size_t>(choices, {200, 500});
  tuning.object_client.window_chunks = DrawOneOf<size_t>(choices, {1, 2, 8});
  tuning.object_client.read_attempts = 6;
  tuning.first_groups = DrawOneOf<uint32_t>(choices, {2, 3, 3, 4, 6});
  tuning.object_group_ppm = DrawOneOf<uint32_t>(choices, {0, 400'000, 400'000, 800'000});
  tuning.burst_ppm = DrawOneOf<uint32_t>(choices, {0, 0, 0, 30'000});
  tuning.has_data_disk = choices.Below(2) != 0;
  tuning.rotting_server = 1 + static_cast<uint32_t>(choices.Below(scenario.servers));
  if (choices.Below(3) != 0) tuning.completions = Completions::kDelayed;
  if (scenario.fault_ppm[Fault::kCrashAtCleanup] != 0 && choices.Below(2) != 0) AimAtPacks(tuning, election);
  if (choices.Below(8) == 7) DrawSlowLinks(choices, tuning);
  if (scenario.steady_sync_micros != 0) UseLargeFiles(tuning);
  if (scenario.has_disturbances()) {
    tuning.burst_ppm = 0;
    // As with the defaults, a peer finds a crashed process's port closed before even a quick restart.
    tuning.process.reconnect_min_micros = election / 50;
    tuning.objects.objects_max = scenario.keys;
    tuning.placement.balances_leaders = choices.Below(3) == 2;
  }
  return tuning;
}

}  // namespace lockstep::sim::multi
