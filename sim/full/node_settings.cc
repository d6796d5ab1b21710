#include "sim/full/node_settings.h"

#include "sim/settings.h"

namespace lockstep::sim {
namespace {

void DrawSettings(const World& world, Options& options) {
  using Of = Options;
  Settings<Of> draws(world, "Options", options);
  draws.Declare("pre_vote", &Of::pre_vote);
  draws.Declare("check_quorum", &Of::check_quorum);
  draws.Declare("append_entries_max", &Of::append_entries_max);
  draws.Declare("append_bytes_max", &Of::append_bytes_max);
  draws.Declare("inflight_messages_max", &Of::inflight_messages_max);
  draws.Declare("inflight_bytes_max", &Of::inflight_bytes_max);
  draws.Declare("uncommitted_bytes_max", &Of::uncommitted_bytes_max);
  draws.Declare("apply_entries_max", &Of::apply_entries_max);
  draws.Declare("snapshot_interval_entries", &Of::snapshot_interval_entries);
  draws.Declare("snapshot_trailing_entries", &Of::snapshot_trailing_entries);
  draws.Declare("snapshot_trailing_bytes", &Of::snapshot_trailing_bytes);
  draws.Declare("snapshot_chunk_bytes", &Of::snapshot_chunk_bytes);
  draws.Declare("resident_entries", &Of::resident_entries);
  draws.Declare("lease_micros", &Of::lease_micros);
  draws.Declare("defers_to_rivals", &Of::defers_to_rivals);
  draws.Draw("stalled_checks_max", &Of::stalled_checks_max, {1});
}

void DrawSettings(const World& world, runtime::RequestLimits& options) {
  using Of = runtime::RequestLimits;
  Settings<Of> draws(world, "RequestLimits", options);
  draws.Declare("requests_max", &Of::requests_max);
  draws.Draw("bytes_max", &Of::bytes_max, {400});
}

void DrawSettings(const World& world, runtime::DriverOptions& options) {
  using Of = runtime::DriverOptions;
  Settings<Of> draws(world, "DriverOptions", options);
  draws.Declare("election_timeout_micros", &Of::election_timeout_micros);
  draws.Declare("heartbeat_micros", &Of::heartbeat_micros);
  draws.Declare("payload_cache_bytes", &Of::payload_cache_bytes);
  draws.Declare("apply_commands_max", &Of::apply_commands_max);
  draws.Declare("inputs_per_turn_max", &Of::inputs_per_turn_max);
  draws.Declare("apply_timeout_micros", &Of::apply_timeout_micros);
  draws.Declare("backlog_entries_max", &Of::backlog_entries_max);
  draws.Declare("reports_leading", &Of::reports_leading);
  draws.Draw("election_spread_percent", &Of::election_spread_percent, {50});
  draws.Draw("snapshot_log_bytes", &Of::snapshot_log_bytes, {4000});
  draws.Draw("apply_bytes_max", &Of::apply_bytes_max, {1, 200});
  draws.Draw("backlog_bytes_max", &Of::backlog_bytes_max, {2000});
  draws.Draw("first_election_micros", &Of::first_election_micros, {options.election_timeout_micros / 2});
  DrawSettings(world, options.core);
  DrawSettings(world, options.requests);
}

}  // namespace

void DrawSettings(const World& world, runtime::GroupOptions& options) {
  using Of = runtime::GroupOptions;
  Settings<Of> draws(world, "GroupOptions", options);
  draws.Declare("state_check_micros", &Of::state_check_micros);
  draws.Declare("stops_if_diverged", &Of::stops_if_diverged);
  draws.Declare("derives_lease", &Of::derives_lease);
  draws.Declare("segment_bytes", &Of::segment_bytes);
  draws.Declare("reconnect_min_micros", &Of::reconnect_min_micros);
  draws.Draw("reconnect_max_micros", &Of::reconnect_max_micros, {2 * options.reconnect_min_micros});
  draws.Declare("hello_timeout_micros", &Of::hello_timeout_micros);
  draws.Declare("member_poll_micros", &Of::member_poll_micros);
  // This limit also caps the commands, and those of a user's state machine may have any size.
  if (world.scenario.stack == Stack::kService) draws.Draw("send_bytes_max", &Of::send_bytes_max, {4 << 10});
  DrawSettings(world, options.driver);
}

}  // namespace lockstep::sim
