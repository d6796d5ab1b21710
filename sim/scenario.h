// All that distinguishes one simulated run from another, but for its draws: a plain value.
//
// Scenario and choices together determine a run to the last bit. swarm.h draws a scenario from a seed.
#ifndef LOCKSTEP_SIM_SCENARIO_H_
#define LOCKSTEP_SIM_SCENARIO_H_

#include <array>
#include <cstdint>

#include "core/options.h"
#include "sim/faults.h"

namespace lockstep::sim {

struct Scenario {
  uint64_t seed = 1;
  Stack stack = Stack::kCore;
  bool by_client = false;  // Of whole nodes: operations go by the client that is shipped.

  // If true, operators of whole nodes use AddMember, Promote and Remove, and nodes are given only founders' addresses.
  bool by_members = false;
  // With `by_client`, this many clients share one shipped client and its session. Zero means one.
  uint32_t clients_per_caller = 0;
  uint32_t caller_window = 0;  // This is the shipped client's limit of calls in flight. Zero means its default.
  // If true, the fault `suspend` also stops the clock of a leader that holds a lease. That breaks the assumption of
  // lease reads, so no campaign sets it.
  bool suspends_lease_holders = false;

  // If true, the servers that `durable_every` selects keep their state in RocksDB on their simulated disks. A program
  // that does not link RocksDB (table_runner.h) does without.
  bool disk_engine = false;

  // The cluster: servers 1..servers exist; the first `founders` form the first configuration, the last
  // `founding_learners` of those as learners. The others start empty and wait to be added.
  uint32_t servers = 3;
  uint32_t founders = 3;
  uint32_t founding_learners = 0;
  Options options;

  // Phases, in simulated time. The safety phase has faults; then a majority is healed for good, and a write
  // invoked after that must commit within the liveness bound.
  int64_t safety_micros = 4'000'000;
  int64_t liveness_bound_micros = 8'000'000;
  // Once all is settled, nobody campaigns for so many election timeouts; then leadership is handed to another healthy
  // node. 0: the run is over before that.
  uint32_t calm_timeouts = 0;
  uint64_t steps_max = 1'000'000;  // The safety phase ends early after this many steps.

  // Timers and delays without faults.
  int64_t election_timeout_micros = 150'000;  // Each draw lies in [1, 2) times this.
  int64_t heartbeat_micros = 30'000;
  int64_t network_delay_min_micros = 200;
  int64_t network_delay_max_micros = 2'000;
  int64_t disk_delay_min_micros = 50;
  int64_t disk_delay_max_micros = 1'500;
  int64_t apply_delay_max_micros = 300;

  // If true, the run compares the service of the same load before and after its faults (load_comparison.h).
  bool steady_load = false;
  // These speeds last for the whole run. Each sync on one of `steady_slow_disks` takes `steady_sync_micros` longer, and
  // each message to or from one of `steady_far_servers` takes `steady_link_micros` longer. The sets have bit n for
  // server n.
  int64_t steady_sync_micros = 0;
  uint32_t steady_slow_disks = 0;
  int64_t steady_link_micros = 0;
  uint32_t steady_far_servers = 0;

  // Clocks: how fast two clocks may run apart, and how far one may be off, in steady state.
  uint32_t clock_drift_ppm_max = 0;
  int64_t clock_error_max_micros = 0;

  // Clients.
  uint32_t clients = 3;
  uint32_t keys = 3;
  int64_t think_time_max_micros = 20'000;    // Between a client's operations.
  int64_t request_timeout_micros = 400'000;  // Then the client tries elsewhere …
  uint32_t attempts_max = 4;                 // … this many times in all.
  uint32_t read_ppm = 400'000;               // Share of reads; of the rest …
  uint32_t compare_and_set_ppm = 200'000;    // … share of compare-and-set.
  uint32_t lease_read_ppm = 0;               // Share of reads that ask for a lease.
  uint32_t read_at_any_node_ppm = 300'000;   // Share of reads sent to a random member, not the leader.
  uint32_t command_bytes_max = 64;

  // Host policy.
  uint32_t snapshot_bytes_max = 4'000;  // A snapshot's size is drawn up to this.
  uint32_t batch_ppm = 200'000;         // Chance that a write waits for others before it is proposed.

  // Of whole nodes: sizes of files and of what is kept in memory, limits of a turn, patience of sessions.
  uint64_t segment_bytes = 16 << 10;
  uint64_t payload_cache_bytes = 256 << 20;
  uint32_t inputs_per_turn_max = 4096;
  uint32_t apply_commands_max = 1024;
  uint32_t requests_max = 100'000;
  int64_t session_ttl_millis = 3'600'000;
  uint32_t data_bytes_min = 0;  // Commands of at least this size lie outside the log; 0: none.
  uint32_t durable_every = 0;   // Of so many servers one keeps its state on disk; 0: none.

  // Of services: from when on a client is too slow for watches, and how much of the past they read at a time.
  uint64_t watch_unsent_bytes_max = 4 << 20;
  uint64_t watch_slice_bytes_max = 1 << 20;

  // Chance that clients and operators act on a leader, or old copies arrive, the moment it is elected.
  uint32_t new_leader_ppm = 200'000;

  // Faults, in parts per million; see FaultTable for what of.
  FaultArray<uint32_t> fault_ppm;
  int64_t fault_interval_micros = 50'000;       // How often faults that come from time to time may begin.
  int64_t fault_duration_max_micros = 800'000;  // How long they last.

  // If this is not 0, the run is a repetition (rare_moments.h): the process with this id meets the RareFault
  // `rare_fault` at file operation number `rare_operation` of its rare procedures, counted from 0.
  uint64_t rare_process = 0;
  uint64_t rare_operation = 0;
  uint32_t rare_fault = 0;

  // If false, as in drawn scenarios, the seed also varies the settings that have no field here (settings.h).
  bool keeps_default_settings = true;
  // If one of these is not 0, no fault strikes at random. Each is then a Fault plus one, or 0, and they strike one
  // after the other in a calm world (disturbances.h). A fault whose rate is 0 is left out.
  std::array<uint32_t, 3> disturbances{};

  bool has_disturbances() const { return (disturbances[0] | disturbances[1] | disturbances[2]) != 0; }
  // Returns true if the servers run Lockstep's driver, with its files and connections.
  bool has_whole_nodes() const { return stack != Stack::kCore && stack != Stack::kAdapter; }
  // Returns the time of one sync and one round trip at the steady speeds.
  int64_t round_micros() const { return steady_sync_micros + 2 * steady_link_micros; }
  // Returns the unit of all bounds on progress, which is the election timeout on fast hardware.
  int64_t pace_micros() const { return election_timeout_micros + 2 * round_micros(); }
  friend bool operator==(const Scenario&, const Scenario&) = default;
};

// Calls visit(name, field) for every number above, in a fixed order, for reading and writing scenarios:
// names are stable, field is a reference to an integer or bool. A fault has its own name. The stack is left out.
template <typename ScenarioT, typename Visitor>
void VisitFields(ScenarioT& s, Visitor&& visit) {
  visit("seed", s.seed);
  visit("by_client", s.by_client);
  visit("by_members", s.by_members);
  visit("clients_per_caller", s.clients_per_caller);
  visit("caller_window", s.caller_window);
  visit("suspends_lease_holders", s.suspends_lease_holders);
  visit("disk_engine", s.disk_engine);
  visit("servers", s.servers);
  visit("founders", s.founders);
  visit("founding_learners", s.founding_learners);
  visit("options.pre_vote", s.options.pre_vote);
  visit("options.check_quorum", s.options.check_quorum);
  visit("options.append_entries_max", s.options.append_entries_max);
  visit("options.append_bytes_max", s.options.append_bytes_max);
  visit("options.inflight_messages_max", s.options.inflight_messages_max);
  visit("options.inflight_bytes_max", s.options.inflight_bytes_max);
  visit("options.uncommitted_bytes_max", s.options.uncommitted_bytes_max);
  visit("options.apply_entries_max", s.options.apply_entries_max);
  visit("options.snapshot_interval_entries", s.options.snapshot_interval_entries);
  visit("options.snapshot_trailing_entries", s.options.snapshot_trailing_entries);
  visit("options.snapshot_trailing_bytes", s.options.snapshot_trailing_bytes);
  visit("options.snapshot_chunk_bytes", s.options.snapshot_chunk_bytes);
  visit("options.resident_entries", s.options.resident_entries);
  visit("options.lease_micros", s.options.lease_micros);
  visit("options.stalled_checks_max", s.options.stalled_checks_max);
  visit("options.defers_to_rivals", s.options.defers_to_rivals);
  visit("options.rules_revision", s.options.rules_revision);
  visit("safety_micros", s.safety_micros);
  visit("liveness_bound_micros", s.liveness_bound_micros);
  visit("calm_timeouts", s.calm_timeouts);
  visit("steps_max", s.steps_max);
  visit("election_timeout_micros", s.election_timeout_micros);
  visit("heartbeat_micros", s.heartbeat_micros);
  visit("network_delay_min_micros", s.network_delay_min_micros);
  visit("network_delay_max_micros", s.network_delay_max_micros);
  visit("disk_delay_min_micros", s.disk_delay_min_micros);
  visit("disk_delay_max_micros", s.disk_delay_max_micros);
  visit("apply_delay_max_micros", s.apply_delay_max_micros);
  visit("steady_load", s.steady_load);
  visit("steady_sync_micros", s.steady_sync_micros);
  visit("steady_slow_disks", s.steady_slow_disks);
  visit("steady_link_micros", s.steady_link_micros);
  visit("steady_far_servers", s.steady_far_servers);
  visit("clock_drift_ppm_max", s.clock_drift_ppm_max);
  visit("clock_error_max_micros", s.clock_error_max_micros);
  visit("clients", s.clients);
  visit("keys", s.keys);
  visit("think_time_max_micros", s.think_time_max_micros);
  visit("request_timeout_micros", s.request_timeout_micros);
  visit("attempts_max", s.attempts_max);
  visit("read_ppm", s.read_ppm);
  visit("compare_and_set_ppm", s.compare_and_set_ppm);
  visit("lease_read_ppm", s.lease_read_ppm);
  visit("read_at_any_node_ppm", s.read_at_any_node_ppm);
  visit("command_bytes_max", s.command_bytes_max);
  visit("snapshot_bytes_max", s.snapshot_bytes_max);
  visit("batch_ppm", s.batch_ppm);
  visit("segment_bytes", s.segment_bytes);
  visit("payload_cache_bytes", s.payload_cache_bytes);
  visit("inputs_per_turn_max", s.inputs_per_turn_max);
  visit("apply_commands_max", s.apply_commands_max);
  visit("requests_max", s.requests_max);
  visit("session_ttl_millis", s.session_ttl_millis);
  visit("data_bytes_min", s.data_bytes_min);
  visit("durable_every", s.durable_every);
  visit("watch_unsent_bytes_max", s.watch_unsent_bytes_max);
  visit("watch_slice_bytes_max", s.watch_slice_bytes_max);
  visit("new_leader_ppm", s.new_leader_ppm);
  visit("fault_interval_micros", s.fault_interval_micros);
  visit("fault_duration_max_micros", s.fault_duration_max_micros);
  visit("rare_process", s.rare_process);
  visit("rare_operation", s.rare_operation);
  visit("rare_fault", s.rare_fault);
  for (const FaultRow& row : FaultTable()) visit(row.name, s.fault_ppm[row.fault]);
  visit("keeps_default_settings", s.keeps_default_settings);
  visit("disturbance_1", s.disturbances[0]);
  visit("disturbance_2", s.disturbances[1]);
  visit("disturbance_3", s.disturbances[2]);
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SCENARIO_H_
