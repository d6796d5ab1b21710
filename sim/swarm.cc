#include "sim/swarm.h"

#include <algorithm>
#include <vector>

#include "sim/calm_scenario.h"
#include "sim/choices.h"
#include "sim/links.h"
#include "sim/load_comparison.h"

namespace lockstep::sim {
namespace {

template <typename T, size_t n>
T OneOf(Choices& choices, const T (&values)[n]) {
  return values[choices.Below(n)];
}

// Between its lowest and its highest rate, evenly on a logarithmic scale.
uint32_t DrawRate(Choices& choices, Fault fault) {
  const FaultRow& row = RowOf(fault);
  // A random halving of the way down from the highest, then evenly in that octave.
  uint32_t high = row.rate_max;
  while (high / 2 > row.rate_min && choices.Below(3) != 0) high /= 2;
  return static_cast<uint32_t>(choices.Between(std::max(row.rate_min, high / 2), high));
}

// Some faults matter, or strike at all, only beside others.
void AddWhatItNeeds(Choices& choices, Scenario& scenario) {
  FaultArray<uint32_t>& rate = scenario.fault_ppm;
  // What a crash takes from the disk; and of that, a part that stays.
  const bool takes = rate[Fault::kLoseUnsynced] != 0 || rate[Fault::kTornWrite] != 0;
  const auto crashes = [&rate] {
    return rate[Fault::kCrash] + rate[Fault::kCrashAtCut] + rate[Fault::kCrashAtFile] + rate[Fault::kCrashLeader] != 0;
  };
  if (takes && !crashes()) rate[Fault::kCrash] = DrawRate(choices, Fault::kCrash);
  if (crashes() && choices.Below(2) == 0) rate[Fault::kLoseUnsynced] = 1'000'000;
}

// Returns the faults of `stack` that are, or are not, specific to embedding programs.
std::vector<Fault> FaultGroup(Stack stack, bool of_embedders) {
  std::vector<Fault> faults = FaultsOf(stack);
  std::erase_if(faults, [of_embedders](Fault fault) {
    return fault == Fault::kCarelessOperator || (RowOf(fault).servers == FaultRow::Servers::kEmbedders) != of_embedders;
  });
  return faults;
}

void DrawFaults(Choices& choices, Scenario& scenario) {
  const std::vector<Fault> faults = FaultGroup(scenario.stack, /*of_embedders=*/false);
  const uint64_t kind = choices.Below(20);
  if (kind == 0) return;  // No fault at all: what fails then fails always.
  if (kind <= 9) {
    // One, or a few that nothing else covers up, at full strength.
    const uint64_t count = kind <= 3 ? 1 : 2 + choices.Below(3);
    for (uint64_t i = 0; i < count; ++i) {
      const Fault fault = faults[choices.Below(faults.size())];
      scenario.fault_ppm[fault] = RowOf(fault).rate_max;
    }
    AddWhatItNeeds(choices, scenario);
    return;
  }
  // How much of everything: few faults let each of them have its effect.
  const auto share = static_cast<uint32_t>(choices.Between(50'000, 700'000));
  for (const Fault fault : faults) {
    if (choices.Chance(share)) scenario.fault_ppm[fault] = DrawRate(choices, fault);
  }
  AddWhatItNeeds(choices, scenario);
}

void DrawCluster(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  static constexpr uint32_t kServers[] = {1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7, 7};
  scenario.servers = options.servers.value_or(OneOf(choices, kServers));
  scenario.founders = scenario.servers;
  const bool spare = choices.Below(2) == 0, learners = choices.Below(4) == 0;
  if (!options.servers.has_value() && scenario.servers > 1 && spare) {
    scenario.founders = static_cast<uint32_t>(choices.Between(1, scenario.servers));
  }
  if (scenario.founders > 2 && learners) {
    scenario.founding_learners = static_cast<uint32_t>(choices.Between(1, scenario.founders - 2));
  }
}

void DrawTiming(Choices& choices, Scenario& scenario) {
  static constexpr int64_t kElectionTimeouts[] = {20'000, 50'000, 100'000, 150'000};
  const int64_t election = OneOf(choices, kElectionTimeouts);
  scenario.election_timeout_micros = election;
  scenario.heartbeat_micros = election / choices.Between(3, 10);
  scenario.network_delay_min_micros = election / 1000 + 1;
  scenario.network_delay_max_micros = election / choices.Between(12, 100);
  scenario.disk_delay_min_micros = 10;
  scenario.disk_delay_max_micros = election / choices.Between(12, 200);
  scenario.apply_delay_max_micros = election / choices.Between(10, 300);
  scenario.safety_micros = election * choices.Between(15, 60);
  scenario.fault_interval_micros = election * choices.Between(1, 8) / 4;
  scenario.fault_duration_max_micros = election * choices.Between(1, 8);
  scenario.request_timeout_micros = election * choices.Between(1, 6);
  scenario.think_time_max_micros = election / choices.Between(1, 10);
  scenario.liveness_bound_micros = 100 * election;
  scenario.calm_timeouts = 6;
}

void DrawLimits(Choices& choices, Scenario& scenario) {
  Options& options = scenario.options;
  options.pre_vote = choices.Below(5) != 0;
  options.check_quorum = choices.Below(5) != 0;
  options.defers_to_rivals = true;
  if (choices.Below(4) == 0) return;
  static constexpr uint32_t kPages[] = {1, 1, 2, 3, 8, 1024};
  static constexpr uint64_t kPageBytes[] = {1, 64, 200, 1 << 20};
  static constexpr uint32_t kWindows[] = {1, 2, 4, 256};
  static constexpr uint64_t kWindowBytes[] = {1, 128, 1024, 64 << 20};
  static constexpr uint64_t kQuotas[] = {1, 100, 1000, 256 << 20, 256 << 20};
  static constexpr uint32_t kApplyPages[] = {1, 2, 8, 4096};
  static constexpr uint64_t kIntervals[] = {0, 0, 3, 3, 10, 40, 100};
  static constexpr uint64_t kTrailing[] = {0, 0, 0, 1, 5, 20};
  static constexpr uint32_t kChunks[] = {300, 1'000, 1 << 20};
  static constexpr uint64_t kResident[] = {0, 0, 1, 3, 20};
  options.append_entries_max = OneOf(choices, kPages);
  options.append_bytes_max = OneOf(choices, kPageBytes);
  options.inflight_messages_max = OneOf(choices, kWindows);
  options.inflight_bytes_max = OneOf(choices, kWindowBytes);
  options.uncommitted_bytes_max = OneOf(choices, kQuotas);
  options.apply_entries_max = OneOf(choices, kApplyPages);
  options.snapshot_interval_entries = OneOf(choices, kIntervals);
  options.snapshot_trailing_entries = OneOf(choices, kTrailing);
  options.snapshot_chunk_bytes = OneOf(choices, kChunks);
  options.resident_entries = OneOf(choices, kResident);
}

// Half of the runs that have several faults get these, too.
void MaybeAdd(Choices& choices, const SwarmOptions& options, const std::vector<Fault>& more, Scenario& scenario) {
  const auto faults = std::count_if(FaultTable().begin(), FaultTable().end(),
                                    [&scenario](const FaultRow& row) { return scenario.fault_ppm[row.fault] != 0; });
  if (options.faults.has_value() || faults <= 1 || choices.Below(2) == 0) return;
  for (const Fault fault : more) {
    if (scenario.fault_ppm[fault] == 0) scenario.fault_ppm[fault] = DrawRate(choices, fault);
  }
}

// Who falls behind a log that is compacted soon needs a snapshot, and more of them when that leader fails.
void DrawLaggards(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  const uint64_t interval = scenario.options.snapshot_interval_entries;
  if (interval == 0 || interval > 10) return;
  MaybeAdd(choices, options, {Fault::kPartition, Fault::kCrash, Fault::kCrashLeader, Fault::kSlowDisk}, scenario);
}

void DrawLeases(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  if (!scenario.options.check_quorum || choices.Below(3) != 0) return;
  const int64_t election = scenario.election_timeout_micros;
  const bool drift = scenario.fault_ppm[Fault::kClockDrift] != 0;
  scenario.clock_drift_ppm_max = drift ? static_cast<uint32_t>(choices.Between(1, 100'000)) : 0;
  scenario.clock_error_max_micros = choices.Between(0, election / 10);
  // Shorter than the shortest election timeout by what two clocks can run apart while it lasts.
  const int64_t apart = 2 * election * scenario.clock_drift_ppm_max / 1'000'000 + 2;
  static constexpr int64_t kQuarters[] = {1, 2, 4, 4, 4};
  scenario.options.lease_micros = (election - apart) * OneOf(choices, kQuarters) / 4;
  scenario.lease_read_ppm = 600'000;
  // A lease is put to the test where its leader stands still or is cut off, and what confirms it comes late.
  std::vector<Fault> tests = {Fault::kPause, Fault::kIsolateLeader, Fault::kDelay};
  if (scenario.has_whole_nodes()) tests.push_back(Fault::kPauseWithin);
  MaybeAdd(choices, options, tests, scenario);
}

void DrawClients(Choices& choices, Scenario& scenario) {
  scenario.clients = static_cast<uint32_t>(choices.Between(1, 6));
  scenario.keys = static_cast<uint32_t>(choices.Between(1, 4));
  scenario.attempts_max = static_cast<uint32_t>(choices.Between(1, 5));
  scenario.read_ppm = static_cast<uint32_t>(choices.Between(100'000, 800'000));
  scenario.compare_and_set_ppm = static_cast<uint32_t>(choices.Between(0, 500'000));
  scenario.read_at_any_node_ppm = static_cast<uint32_t>(choices.Between(0, 600'000));
  static constexpr uint32_t kBytes[] = {1, 64, 300};
  scenario.command_bytes_max = OneOf(choices, kBytes);
  static constexpr uint32_t kSnapshotBytes[] = {1, 1'000, 4'000};
  scenario.snapshot_bytes_max = OneOf(choices, kSnapshotBytes);
  scenario.batch_ppm = choices.Below(2) == 0 ? 0 : 400'000;
  static constexpr uint32_t kBadMoments[] = {0, 200'000, 700'000};
  scenario.new_leader_ppm = OneOf(choices, kBadMoments);
}

// What whole nodes keep, in memory and in files: small enough for all limits to be met.
void DrawHost(Choices& choices, Scenario& scenario) {
  static constexpr uint64_t kSegments[] = {4096, 16 << 10, 16 << 10, 64 << 10};
  static constexpr uint64_t kCaches[] = {1, 2000, 256 << 20, 256 << 20};
  static constexpr uint32_t kInputs[] = {1, 4, 4096, 4096};
  static constexpr uint32_t kCommands[] = {1, 3, 1024};
  static constexpr uint32_t kRequests[] = {2, 100'000, 100'000, 100'000};
  scenario.segment_bytes = OneOf(choices, kSegments);
  scenario.payload_cache_bytes = OneOf(choices, kCaches);
  scenario.inputs_per_turn_max = OneOf(choices, kInputs);
  scenario.apply_commands_max = OneOf(choices, kCommands);
  scenario.requests_max = OneOf(choices, kRequests);
  const bool brief = choices.Below(3) == 0;
  scenario.session_ttl_millis = brief ? scenario.election_timeout_micros / 250 : 3'600'000;
  static constexpr uint32_t kDataBytes[] = {0, 0, 1, 100};
  scenario.data_bytes_min = OneOf(choices, kDataBytes);
  static constexpr uint64_t kTrailingBytes[] = {0, 0, 1, 300, 3'000};
  scenario.options.snapshot_trailing_bytes = OneOf(choices, kTrailingBytes);
  // Where the power always goes with the process, nothing shows what a process that ends leaves to the next one.
  uint32_t& loses = scenario.fault_ppm[Fault::kLoseUnsynced];
  if (loses == 1'000'000 && choices.Below(2) == 0) loses = 400'000;
}

// In half of the runs, many clients share a shipped client, so that it has many calls in flight. In some of these,
// sessions are shorter than a client's timeout, so that they expire between two retries.
void DrawCallers(Choices& choices, Scenario& scenario) {
  if (choices.Below(2) == 0) return;
  scenario.clients_per_caller = static_cast<uint32_t>(choices.Between(2, 8));
  scenario.clients = scenario.clients_per_caller * static_cast<uint32_t>(choices.Between(1, 2));
  scenario.keys = std::max(scenario.keys, scenario.clients / 2);
  static constexpr uint32_t kWindows[] = {0, 0, 2, 4};
  scenario.caller_window = OneOf(choices, kWindows);
  if (choices.Below(2) == 0) scenario.session_ttl_millis = scenario.election_timeout_micros / 1000;
}

// Leases last for whole seconds: so do runs, all is slower, and clients take their time.
void DrawServices(Choices& choices, Scenario& scenario) {
  const int64_t times = std::max<int64_t>(1, 100'000 / scenario.election_timeout_micros);
  for (int64_t* const micros :
       {&scenario.election_timeout_micros, &scenario.heartbeat_micros, &scenario.network_delay_min_micros,
        &scenario.network_delay_max_micros, &scenario.disk_delay_min_micros, &scenario.disk_delay_max_micros,
        &scenario.fault_interval_micros, &scenario.fault_duration_max_micros, &scenario.request_timeout_micros,
        &scenario.liveness_bound_micros, &scenario.clock_error_max_micros, &scenario.options.lease_micros}) {
    *micros *= times;
  }
  scenario.safety_micros = choices.Between(2'000'000, 6'000'000);
  scenario.think_time_max_micros = choices.Between(20'000, 120'000);
  // Some runs are short and busy instead, so that calls overlap and follow each other within a message's delay.
  if (choices.Below(3) == 2) {
    scenario.safety_micros /= 3;
    scenario.think_time_max_micros /= 20;
  }
  scenario.request_timeout_micros = std::max<int64_t>(scenario.request_timeout_micros, 100'000);
  scenario.liveness_bound_micros += 12'000'000;
  static constexpr uint64_t kUnsent[] = {1, 300, 4 << 20, 4 << 20};
  static constexpr uint64_t kSlices[] = {1, 200, 1 << 20};
  scenario.watch_unsent_bytes_max = OneOf(choices, kUnsent);
  scenario.watch_slice_bytes_max = OneOf(choices, kSlices);
}

// Most of what the services keep in memory must follow an installed snapshot, so some runs install many.
void DrawFrequentSnapshots(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  scenario.options.snapshot_interval_entries = static_cast<uint64_t>(choices.Between(3, 10));
  scenario.options.snapshot_trailing_entries = scenario.options.snapshot_trailing_bytes = 0;
  if (!options.faults.has_value()) scenario.fault_ppm[Fault::kPartition] = RowOf(Fault::kPartition).rate_max;
}

// Other runs seldom interrupt the installation of a snapshot over a state on disk. Here, slow disks or partitions make
// followers need many snapshots, and crashes or I/O errors interrupt them.
void DrawInterruptedSnapshots(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  scenario.fault_ppm = {};
  DrawFrequentSnapshots(choices, options, scenario);
  scenario.durable_every = 1;
  const Fault interruption = choices.Below(2) == 0 ? Fault::kCrashAtFile : Fault::kSnapshotFailure;
  for (const Fault fault : {interruption, Fault::kSlowDisk}) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
  if (choices.Below(2) == 0) scenario.fault_ppm[Fault::kPartition] = 0;
  AddWhatItNeeds(choices, scenario);
}

// Races within a member need thousands of overlapping calls. Under faults, clients mostly wait for their timeouts.
void DrawCrowd(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  scenario.servers = scenario.founders = options.servers.value_or(choices.Below(3) == 0 ? 3 : 1);
  scenario.founding_learners = 0;
  scenario.clients = static_cast<uint32_t>(choices.Between(8, 14));
  scenario.think_time_max_micros = scenario.disk_delay_max_micros = scenario.network_delay_max_micros;
  scenario.safety_micros = 4 * scenario.election_timeout_micros + 500 * scenario.network_delay_max_micros;
  scenario.requests_max = Scenario().requests_max;
  scenario.options.uncommitted_bytes_max = Options().uncommitted_bytes_max;
  scenario.options.snapshot_interval_entries *= 20;
  for (const FaultRow& row : FaultTable()) {
    if (row.fault != Fault::kCancel) scenario.fault_ppm[row.fault] = 0;
  }
}

// Many clients share each connection. They think longer, so that a run has about as many operations as another.
void DrawSharedConnections(Choices& choices, Scenario& scenario) {
  scenario.clients_per_caller = 8;
  scenario.clients = static_cast<uint32_t>(choices.Between(8, 16));
  scenario.think_time_max_micros *= 2;
}

// RocksDB is for a third of the service stack's runs, and for half of the full stack's runs with states on disk.
void DrawDiskEngine(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  if (scenario.stack == Stack::kService) {
    scenario.disk_engine = choices.Below(3) == 0 || options.disk_engine;
  } else if (scenario.stack == Stack::kFull) {
    scenario.disk_engine = (scenario.durable_every != 0 && choices.Below(2) == 0) || options.disk_engine;
  }
  if (!scenario.disk_engine) return;
  // Checkpoints are sent only if every server is on disk.
  static constexpr uint32_t kEvery[] = {1, 1, 2, 3};
  scenario.durable_every = OneOf(choices, kEvery);
  MaybeAdd(choices, options, {Fault::kCrash, Fault::kCrashAtFile, Fault::kLoseUnsynced}, scenario);
}

void DropUnknownFaults(Scenario& scenario) {
  for (const FaultRow& row : FaultTable()) {
    if (!row.known(scenario.stack)) scenario.fault_ppm[row.fault] = 0;
  }
}

// Whole servers have fixed timeouts of about a second, and an operator's procedure takes several of them.
void DrawMembers(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  static constexpr uint32_t kFounders[] = {1, 2, 3, 3, 3, 3, 3, 4, 5};
  scenario.servers = scenario.founders = options.servers.value_or(OneOf(choices, kFounders));
  scenario.founding_learners = 0;
  scenario.election_timeout_micros = choices.Between(150, 300) * 1000;
  scenario.heartbeat_micros = scenario.election_timeout_micros / 5;
  scenario.safety_micros = choices.Between(2'000'000, 6'000'000);
  scenario.liveness_bound_micros = 60'000'000;
  scenario.fault_interval_micros = choices.Between(150'000, 600'000);
  scenario.fault_duration_max_micros = choices.Between(100'000, 2'500'000);
  scenario.request_timeout_micros = choices.Between(500'000, 1'500'000);
  scenario.think_time_max_micros = choices.Between(30'000, 150'000) * scenario.clients;
  scenario.keys = std::max(scenario.keys, scenario.clients);
  static constexpr uint64_t kSnapshotEntries[] = {0, 10, 25};
  scenario.options.snapshot_interval_entries = OneOf(choices, kSnapshotEntries);
  scenario.options.lease_micros = 0;
  if (scenario.options.snapshot_interval_entries != 0) MaybeAdd(choices, options, {Fault::kPartition}, scenario);
  // Most faults of a start need restarts to strike at, and power loss makes them harder.
  MaybeAdd(choices, options, {Fault::kCrashAtStartup, Fault::kLoseUnsynced, Fault::kEngineSwitch}, scenario);
  MaybeAdd(choices, options, {Fault::kAuthChange, Fault::kCrash}, scenario);
  MaybeAdd(choices, options, {choices.Below(2) == 0 ? Fault::kLoss : Fault::kMembership}, scenario);
  MaybeAdd(choices, options, {choices.Below(2) == 0 ? Fault::kRestore : Fault::kForceNewCluster}, scenario);
  // These faults test what a member promises to the clients that it is serving, so others must not drive those away.
  static constexpr Fault kFaultsOfServing[] = {Fault::kSuspend, Fault::kPause, Fault::kShutdown, Fault::kVersionChange,
                                               Fault::kStalledClient};
  if (!options.faults.has_value() && choices.Below(6) == 0) {
    const Fault fault = OneOf(choices, kFaultsOfServing);
    scenario.fault_ppm = {};
    scenario.fault_ppm[fault] = RowOf(fault).rate_max;
  }
  DropUnknownFaults(scenario);
}

// A run has several groups, so it has fewer operations and election timeouts in each than a run of one group.
void DrawGroups(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  static constexpr uint32_t kProcesses[] = {3, 3, 4, 4, 5};
  scenario.servers = scenario.founders = options.servers.value_or(OneOf(choices, kProcesses));
  scenario.founding_learners = 0;
  const int64_t election = scenario.election_timeout_micros;
  scenario.safety_micros = election * choices.Between(15, 45);
  scenario.liveness_bound_micros = 400 * election;
  scenario.fault_interval_micros = election * choices.Between(2, 8) / 4;
  scenario.think_time_max_micros = election / choices.Between(1, 5);
  scenario.session_ttl_millis = 3'600'000;
  static constexpr uint64_t kSnapshotEntries[] = {0, 5, 10, 10, 25};
  scenario.options.snapshot_interval_entries = OneOf(choices, kSnapshotEntries);
  // A removed replica runs until an operator deletes it, and must not disturb its group meanwhile.
  scenario.options.pre_vote = scenario.options.check_quorum = true;
  MaybeAdd(choices, options, {Fault::kCrashAtCleanup, Fault::kLoseUnsynced, Fault::kTornWrite}, scenario);
  MaybeAdd(choices, options, {Fault::kMembership, Fault::kGroupChange, Fault::kReusedId}, scenario);
  static constexpr Fault kFileMistakes[] = {Fault::kLostFile, Fault::kTruncatedFile, Fault::kForeignCopy};
  MaybeAdd(choices, options, {OneOf(choices, kFileMistakes)}, scenario);
  // A cleanup can lose only data that outlives its neighbours, so these runs have many keys. Other faults would keep
  // the groups from writing enough.
  if (!options.faults.has_value() && choices.Below(6) == 0) {
    scenario.fault_ppm = {};
    for (const Fault fault : {Fault::kCrashAtCleanup, Fault::kTornWrite})
      scenario.fault_ppm[fault] = RowOf(fault).rate_max;
    scenario.fault_ppm[Fault::kLoseUnsynced] = 600'000;
    if (choices.Below(2) == 0) scenario.fault_ppm[Fault::kForeignCopy] = RowOf(Fault::kForeignCopy).rate_max;
    scenario.keys = 8;
    scenario.read_ppm = 100'000;
  }
  DropUnknownFaults(scenario);
}

// These times suit leases of two seconds. The run stretches them if the application takes longer ones.
void DrawApplication(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  static constexpr uint32_t kServers[] = {1, 1, 3, 3, 3, 3, 3, 5};
  scenario.servers = scenario.founders = options.servers.value_or(OneOf(choices, kServers));
  scenario.founding_learners = 0;
  // The servers keep their own election timeout. This short one is only the unit of the simulator's times.
  scenario.election_timeout_micros = 250'000;
  scenario.safety_micros = choices.Between(4'000'000, 10'000'000);
  scenario.liveness_bound_micros = 60'000'000;
  scenario.fault_interval_micros = choices.Between(300'000, 1'200'000);
  scenario.fault_duration_max_micros = choices.Between(300'000, 4'000'000);
  scenario.options.lease_micros = 0;
  scenario.disk_engine = choices.Below(32) == 0;
  static constexpr uint64_t kSnapshotEntries[] = {0, 0, 25};
  scenario.options.snapshot_interval_entries = OneOf(choices, kSnapshotEntries);
  for (const Fault fault : {Fault::kPause, Fault::kCrash, Fault::kPartition, Fault::kClockJump})
    MaybeAdd(choices, options, {fault}, scenario);
  MaybeAdd(choices, options, {Fault::kLoseUnsynced, Fault::kTornWrite}, scenario);
  DropUnknownFaults(scenario);
}

// The adapter protocol fixes the election timeout at one second, and leaves the library's options to the adapter.
void DrawAdapter(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  static constexpr uint32_t kServers[] = {1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5};
  scenario.servers = scenario.founders = options.servers.value_or(OneOf(choices, kServers));
  if (!options.servers.has_value() && choices.Below(3) == 0) {
    scenario.founders = static_cast<uint32_t>(choices.Between(1, scenario.servers));
  }
  scenario.founding_learners = 0;
  const int64_t election = scenario.election_timeout_micros;
  for (int64_t* const micros :
       {&scenario.election_timeout_micros, &scenario.heartbeat_micros, &scenario.network_delay_min_micros,
        &scenario.network_delay_max_micros, &scenario.disk_delay_max_micros, &scenario.safety_micros,
        &scenario.fault_interval_micros, &scenario.fault_duration_max_micros, &scenario.request_timeout_micros,
        &scenario.think_time_max_micros, &scenario.liveness_bound_micros}) {
    *micros = *micros * 1'000'000 / election;
  }
  scenario.steps_max = 5'000;
  scenario.clients = std::min(scenario.clients, 4u);
  // The liveness phase asks only for what Raft promises without these two extensions.
  scenario.options = {.pre_vote = false, .check_quorum = false};
  scenario.calm_timeouts = scenario.lease_read_ppm = 0;
  scenario.clock_error_max_micros = 0;
  scenario.clock_drift_ppm_max = 50'000;
  // Most bugs of a Raft library need a change of leader while a write or a message is late.
  MaybeAdd(choices, options, {Fault::kSlowDisk, Fault::kIsolateLeader}, scenario);
  MaybeAdd(choices, options, {choices.Below(2) == 0 ? Fault::kFewFollowers : Fault::kEarlyTimeout}, scenario);
  if (scenario.founders < scenario.servers) MaybeAdd(choices, options, {Fault::kMembership}, scenario);
  MaybeAdd(choices, options, {Fault::kSnapshot, Fault::kIsolateLeader}, scenario);
  if (choices.Below(2) == 0) {
    MaybeAdd(choices, options, {Fault::kLateDuplicate, Fault::kCrashLeader}, scenario);
    scenario.new_leader_ppm = 700'000;
  }
}

// These faults test features rather than the protocol. They come on top of the others, so that they do not thin them
// out.
void DrawEmbedderFaults(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  const bool has_faults = scenario.fault_ppm != FaultArray<uint32_t>();
  for (const Fault fault : FaultGroup(options.stack, /*of_embedders=*/true)) {
    const bool wanted = options.faults.has_value() ? std::ranges::find(*options.faults, fault) != options.faults->end()
                                                   : has_faults && choices.Below(5) == 0;
    if (wanted) scenario.fault_ppm[fault] = DrawRate(choices, fault);
  }
}

// Returns a time between 0.1 ms and `highest`, on a logarithmic scale. Half of the results are in the top octaves.
int64_t DrawSlowness(Choices& choices, int64_t highest) {
  const int64_t high = std::max<int64_t>(200, highest >> choices.Below(choices.Below(2) == 0 ? 4 : 15));
  return choices.Between(high / 2, high);
}

// Returns all servers, one of them, or any set of them.
uint32_t DrawSlowServers(Choices& choices, const Scenario& scenario) {
  const uint64_t kind = choices.Below(3);
  if (kind == 0) return FirstServers(kServersMax);
  if (kind == 1) return Only(static_cast<uint32_t>(choices.Between(1, scenario.servers)));
  return static_cast<uint32_t>(choices.Below(1 << kServersMax) << 1);
}

// Draws hardware that works, but may be slow: syncs of up to 3 s and round trips of up to 600 ms. A sync also takes
// at most 12 election timeouts, or 3 in a run of many groups, and round trips shrink in proportion. The core's host has
// fixed timers, so its hardware stays fast.
void DrawSteadySpeeds(Choices& choices, Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  constexpr int64_t kSyncMicrosMax = 3'000'000;
  const int64_t timeouts_per_sync_max = scenario.stack == Stack::kMulti ? 3 : 12;
  const int64_t sync_micros_max = std::min(kSyncMicrosMax, timeouts_per_sync_max * election);
  const uint64_t kind = choices.Below(3);
  if (scenario.has_whole_nodes() && kind != 0) {
    scenario.steady_sync_micros = DrawSlowness(choices, sync_micros_max);
    scenario.steady_slow_disks = DrawSlowServers(choices, scenario);
  }
  if (scenario.has_whole_nodes() && kind != 1) {
    scenario.steady_link_micros = DrawSlowness(choices, sync_micros_max / 5) / 2;
    scenario.steady_far_servers = DrawSlowServers(choices, scenario);
  }
  for (int64_t* const micros : {&scenario.safety_micros, &scenario.fault_interval_micros,
                                &scenario.fault_duration_max_micros, &scenario.think_time_max_micros}) {
    *micros += *micros * scenario.round_micros() / (3 * election);
  }
  constexpr int64_t kHourMicros = 3'600'000'000;
  scenario.liveness_bound_micros =
      std::min(kHourMicros, scenario.liveness_bound_micros * scenario.pace_micros() / election);
  scenario.request_timeout_micros = std::max(scenario.request_timeout_micros, RoundMicrosMax(scenario));
}

// The rule that a cluster serves at any steady speed is one about the default options, so these runs have those that
// limit a load.
void DrawSteadyLoad(Choices& choices, Scenario& scenario) {
  scenario.steady_load = true;
  UseDefaultLimits(scenario);
  scenario.options.snapshot_interval_entries *= 10;
  // Only a large segment shows whether someone waits for a number of syncs that depends on its size.
  const bool is_large = scenario.stack == Stack::kMember && choices.Below(8) == 0;
  if (scenario.has_whole_nodes()) scenario.segment_bytes = is_large ? 8 << 20 : 64 << 10;
  DrawSteadySpeeds(choices, scenario);
}

void DrawCarelessOperator(Choices& choices, const SwarmOptions& options, Scenario& scenario) {
  constexpr Fault kFault = Fault::kCarelessOperator;
  if (!RowOf(kFault).known(options.stack) || scenario.steady_load) return;
  const bool is_wanted =
      options.faults.has_value() ? std::ranges::count(*options.faults, kFault) != 0 : choices.Below(4) == 3;
  scenario.fault_ppm[kFault] = is_wanted ? DrawRate(choices, kFault) : 0;
}

}  // namespace

Scenario DrawScenario(uint64_t seed, const SwarmOptions& options) {
  Choices choices = Choices::Seeded(~seed);
  Scenario scenario;
  scenario.seed = seed;
  scenario.keeps_default_settings = false;
  scenario.stack = options.stack;
  DrawCluster(choices, options, scenario);
  DrawTiming(choices, scenario);
  DrawLimits(choices, scenario);
  DrawFaults(choices, scenario);
  DrawClients(choices, scenario);
  if (options.faults.has_value()) {
    for (const Fault fault : FaultGroup(options.stack, /*of_embedders=*/false)) {
      const bool wanted = std::find(options.faults->begin(), options.faults->end(), fault) != options.faults->end();
      uint32_t& ppm = scenario.fault_ppm[fault];
      if (!wanted) ppm = 0;
      if (wanted && ppm == 0) ppm = DrawRate(choices, fault);
    }
  }
  if (scenario.stack == Stack::kAdapter) {
    DrawAdapter(choices, options, scenario);
    MaybeMakeCalm(options, scenario);
    return scenario;
  }
  DrawLaggards(choices, options, scenario);
  DrawLeases(choices, options, scenario);
  if (scenario.has_whole_nodes()) DrawHost(choices, scenario);
  if (scenario.stack == Stack::kService) DrawServices(choices, scenario);
  if (scenario.stack == Stack::kMember) DrawMembers(choices, options, scenario);
  if (scenario.stack == Stack::kMulti) DrawGroups(choices, options, scenario);
  scenario.by_client = scenario.stack == Stack::kFull && choices.Below(3) == 0;
  if (scenario.stack == Stack::kFull && choices.Below(3) == 0) {
    scenario.durable_every = static_cast<uint32_t>(choices.Between(1, 3));
  }
  if (scenario.by_client) DrawCallers(choices, scenario);
  scenario.by_members = scenario.stack == Stack::kFull && choices.Below(3) == 0;
  if (scenario.by_members) MaybeAdd(choices, options, {Fault::kMembership}, scenario);
  if (scenario.stack == Stack::kService && choices.Below(6) == 0) DrawSharedConnections(choices, scenario);
  DrawDiskEngine(choices, options, scenario);
  if (scenario.stack == Stack::kApplication) DrawApplication(choices, options, scenario);
  DrawEmbedderFaults(choices, options, scenario);
  const bool has_services = scenario.stack == Stack::kService || scenario.stack == Stack::kMember;
  if (scenario.stack == Stack::kService && !options.faults.has_value() && choices.Below(4) == 0) {
    DrawCrowd(choices, options, scenario);
  } else if (has_services && scenario.servers >= 3 && choices.Below(5) == 0) {
    DrawFrequentSnapshots(choices, options, scenario);
  } else if (scenario.stack != Stack::kApplication && !options.faults.has_value() && choices.Below(10) == 9) {
    DrawSteadyLoad(choices, scenario);
  } else if (scenario.stack == Stack::kFull && scenario.servers >= 3 && !options.faults.has_value() &&
             choices.Below(16) == 15) {
    DrawInterruptedSnapshots(choices, options, scenario);
  }
  DrawCarelessOperator(choices, options, scenario);
  MaybeMakeCalm(options, scenario);
  return scenario;
}

}  // namespace lockstep::sim
