#include "sim/calm_scenario.h"

#include <algorithm>
#include <vector>

#include "sim/choices.h"
#include "sim/disturbance.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kSeedsPerCalmRun = 3;

// Every kind is equally likely, however many opportunities it has in other runs.
void DrawDisturbances(Choices& choices, Scenario& scenario) {
  std::vector<Fault> kinds = FaultsOf(scenario.stack);
  // These two last for a whole run.
  std::erase(kinds, Fault::kClockDrift);
  std::erase(kinds, Fault::kCarelessOperator);
  scenario.fault_ppm = {};
  const uint64_t count = 1 + choices.Below(scenario.disturbances.size());
  for (size_t i = 0; i < count; ++i) {
    const Fault kind = kinds[choices.Below(kinds.size())];
    scenario.disturbances[i] = static_cast<uint32_t>(kind) + 1;
    const Disturbance disturbance{.kind = kind, .trigger = TriggerOf(kind, scenario.stack)};
    for (const Fault fault : kinds) {
      if (disturbance.Includes(fault)) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
    }
  }
}

// Returns true if the outcome of one of the run's disturbances depends on how long members tolerate silence.
bool HasSilence(const Scenario& scenario) {
  constexpr Fault kSilences[] = {Fault::kPause, Fault::kSuspend, Fault::kIsolateLeader, Fault::kPartition,
                                 Fault::kDelay};
  return std::ranges::any_of(kSilences, [&scenario](Fault kind) {
    return std::ranges::contains(scenario.disturbances, static_cast<uint32_t>(kind) + 1);
  });
}

void DrawCalmTiming(Choices& choices, Scenario& scenario) {
  // The manual states its times for the server's default timeout, but a run with a shorter one costs less.
  if (scenario.stack == Stack::kMember) {
    scenario.election_timeout_micros = choices.Below(4) == 0 || HasSilence(scenario) ? 1'000'000 : 250'000;
  }
  if (scenario.stack == Stack::kService) scenario.election_timeout_micros = 250'000;
  const int64_t timeout = scenario.election_timeout_micros;
  scenario.heartbeat_micros = timeout / 5;
  scenario.network_delay_min_micros = timeout / 1000;
  scenario.network_delay_max_micros = scenario.disk_delay_max_micros = scenario.apply_delay_max_micros = timeout / 200;
  scenario.clock_drift_ppm_max = 0;
  scenario.clock_error_max_micros = std::min(scenario.clock_error_max_micros, timeout / 100);
  scenario.fault_duration_max_micros = 2 * timeout;
  scenario.think_time_max_micros = timeout * (scenario.stack == Stack::kMember ? 4 : 1);
  scenario.calm_timeouts = 0;
  // Clients outlast any disturbance, either by their timeout or by trying other servers.
  const bool tries_others = scenario.stack <= Stack::kFull && !scenario.by_client;
  scenario.request_timeout_micros = timeout * (tries_others || scenario.stack == Stack::kAdapter ? 2 : 24);
  scenario.attempts_max = 1000;
  // The last phase awaits the end of sessions, whose timeouts are multiples of this one.
  if (scenario.stack == Stack::kMember) scenario.liveness_bound_micros = 240 * timeout;
  // The last phase awaits every call, and a client waits for a lock for six of its timeouts.
  if (scenario.stack == Stack::kService) scenario.liveness_bound_micros += 6 * scenario.request_timeout_micros;
}

}  // namespace

void UseDefaultLimits(Scenario& scenario) {
  const Scenario defaults;
  Options& options = scenario.options;
  options.pre_vote = options.check_quorum = true;
  options.append_entries_max = defaults.options.append_entries_max;
  options.append_bytes_max = defaults.options.append_bytes_max;
  options.inflight_messages_max = defaults.options.inflight_messages_max;
  options.inflight_bytes_max = defaults.options.inflight_bytes_max;
  options.uncommitted_bytes_max = defaults.options.uncommitted_bytes_max;
  options.apply_entries_max = defaults.options.apply_entries_max;
  // A simulated write arrives in one piece, so a chunk of the default size would silence its link for a second.
  options.snapshot_chunk_bytes = 32 << 10;
  scenario.data_bytes_min = defaults.data_bytes_min;  // Each command outside the log takes a sync of its own.
  scenario.apply_commands_max = defaults.apply_commands_max;
  scenario.requests_max = defaults.requests_max;
  scenario.session_ttl_millis = defaults.session_ttl_millis;
  scenario.caller_window = defaults.caller_window;
}

void MaybeMakeCalm(const SwarmOptions& options, Scenario& scenario) {
  // The offset keeps these draws independent of the scenario's and of the run's.
  Choices choices = Choices::Seeded(scenario.seed + (uint64_t{1} << 61));
  if (!options.allows_calm || options.faults.has_value() || scenario.steady_load ||
      choices.Below(kSeedsPerCalmRun) != 0)
    return;
  DrawDisturbances(choices, scenario);
  if (scenario.stack == Stack::kApplication) return;
  scenario.servers = scenario.founders = options.servers.value_or(choices.Below(4) == 0 ? 4 + choices.Below(2) : 3);
  scenario.founding_learners = 0;
  scenario.clients = std::clamp(scenario.clients, 3U, 4U);
  if (scenario.stack == Stack::kService) scenario.clients_per_caller = 0;
  DrawCalmTiming(choices, scenario);
  if (scenario.stack == Stack::kAdapter) return;
  UseDefaultLimits(scenario);
  // A member that is away for long needs a snapshot, and one that is not does not.
  scenario.options.snapshot_interval_entries = choices.Below(2) * 20;
  scenario.options.snapshot_trailing_entries = 20;
  scenario.options.snapshot_trailing_bytes = 0;
}

}  // namespace lockstep::sim
