// This file completes the options of a process with many groups (sim/settings.h).
#include "sim/settings.h"

#include "extras/groups/sim/tuning.h"

namespace lockstep::sim::multi {
namespace {

void DrawSettings(const World& world, runtime::CatchUpOptions& options) {
  using Of = runtime::CatchUpOptions;
  Settings<Of> draws(world, "CatchUpOptions", options);
  draws.Declare("groups_max", &Of::groups_max);
  draws.Declare("lag_bytes", &Of::lag_bytes);
  draws.Declare("stall_micros", &Of::stall_micros);
  draws.Declare("time_slice_micros", &Of::time_slice_micros);
}

void DrawSettings(const World& world, runtime::GroupSetOptions& options) {
  using Of = runtime::GroupSetOptions;
  Settings<Of> draws(world, "GroupSetOptions", options);
  draws.Declare("deletes_removed_replicas", &Of::deletes_removed_replicas);
  draws.Declare("requests_max", &Of::requests_max);
  draws.Declare("payload_cache_bytes", &Of::payload_cache_bytes);
  draws.Declare("log_live_bytes_max", &Of::log_live_bytes_max);
  draws.Declare("segment_bytes", &Of::segment_bytes);
  draws.Declare("spare_bytes_max", &Of::spare_bytes_max);
  draws.Declare("rewrite_step_bytes", &Of::rewrite_step_bytes);
  draws.Declare("send_bytes_max", &Of::send_bytes_max);
  draws.Declare("reconnect_min_micros", &Of::reconnect_min_micros);
  draws.Draw("reconnect_max_micros", &Of::reconnect_max_micros, {options.reconnect_min_micros});
  draws.Declare("hello_timeout_micros", &Of::hello_timeout_micros);
  DrawSettings(world, options.catch_up);
  // The limits on bytes must admit the largest command.
  if (options.replica.driver.requests.command_bytes_max > 4096) return;
  draws.Draw("request_bytes_max", &Of::request_bytes_max, {8 << 10});
  draws.Draw("client_buffer_bytes", &Of::client_buffer_bytes, {64 << 10});
  draws.Draw("control_bytes_max", &Of::control_bytes_max, {4096});
}

void DrawSettings(const World& world, runtime::PlacementOptions& options) {
  using Of = runtime::PlacementOptions;
  Settings<Of> draws(world, "PlacementOptions", options);
  draws.Declare("balances_leaders", &Of::balances_leaders);
  draws.Declare("balance_micros", &Of::balance_micros);
  draws.Declare("transfers_max", &Of::transfers_max);
  draws.Declare("move_poll_micros", &Of::move_poll_micros);
  draws.Declare("move_stall_micros", &Of::move_stall_micros);
}

void DrawSettings(const World& world, runtime::objects::ObjectOptions& options) {
  using Of = runtime::objects::ObjectOptions;
  Settings<Of> draws(world, "ObjectOptions", options);
  draws.Declare("objects_max", &Of::objects_max);
  draws.Declare("free_bytes_min", &Of::free_bytes_min);
  draws.Declare("upload_timeout_micros", &Of::upload_timeout_micros);
  draws.Declare("maintenance_micros", &Of::maintenance_micros);
  draws.Declare("reclaim_micros", &Of::reclaim_micros);
  draws.Declare("compaction_delay_micros", &Of::compaction_delay_micros);
  draws.Declare("scrub_interval_micros", &Of::scrub_interval_micros);
  draws.Declare("scrub_bytes_per_second", &Of::scrub_bytes_per_second);
  draws.Declare("fetch_batch_bytes", &Of::fetch_batch_bytes);
  draws.Declare("fetch_timeout_micros", &Of::fetch_timeout_micros);
  draws.Declare("disk_timeout_micros", &Of::disk_timeout_micros);
}

}  // namespace

Tuning DrawTuning(const World& world) {
  Tuning tuning = DrawTuning(world.choices, world.scenario);
  DrawSettings(world, tuning.process);
  DrawSettings(world, tuning.placement);
  DrawSettings(world, tuning.objects);
  return tuning;
}

}  // namespace lockstep::sim::multi
