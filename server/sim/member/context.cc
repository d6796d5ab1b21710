#include "server/sim/member/context.h"

#include <algorithm>
#include <iterator>

#include "core/check.h"
#include "kvsm/cluster_version.h"
#include "server/zookeeper/sim/context.h"
#include "sim/faulty_disk.h"

namespace lockstep::sim::member {
namespace {

bool IsAtHighestRate(const Scenario& scenario, Fault fault) {
  return scenario.fault_ppm[fault] == RowOf(fault).rate_max;
}

Tuning DrawTuning(const World& world) {
  Choices& choices = world.choices;
  const Scenario& scenario = world.scenario;
  constexpr uint32_t kDiskEnginePpm[] = {0, 0, 500'000, 1'000'000};
  Tuning tuning;
  tuning.disk_engine_ppm = kDiskEnginePpm[choices.Below(std::size(kDiskEnginePpm))];
  tuning.engine_variant = choices.Below(1 << 16);
  tuning.links_checkpoints = choices.Below(2) != 0;
  tuning.backups_are_images = choices.Below(2) != 0;
  tuning.checks_state_at_start = choices.Below(4) != 3;
  tuning.threshold_divisor = choices.Below(2) != 0 && !scenario.steady_load && !scenario.has_disturbances() ? 1000 : 1;
  tuning.calls_per_client = choices.Below(4) == 3 ? 4 : 1;
  constexpr const char* kJwtMethods[] = {nullptr, nullptr, nullptr, nullptr, "HS256", "HS256", "HS256", "EdDSA"};
  tuning.jwt_method = kJwtMethods[choices.Below(std::size(kJwtMethods))];
  tuning.restricts_hosts = choices.Below(2) != 0;
  tuning.compacts_by_time = choices.Below(4) == 3;
  tuning.logs_everything = choices.Below(4) == 3;
  constexpr uint64_t kRecordingBytes[] = {0, 0, 0, 16 << 10, 1 << 20};
  tuning.recording_bytes = kRecordingBytes[choices.Below(std::size(kRecordingBytes))];
  // A fault at its highest rate meets the clients that it can harm. A typed client turns a suspend into a pause.
  const bool suspends = IsAtHighestRate(scenario, Fault::kSuspend);
  const bool interrupts = IsAtHighestRate(scenario, Fault::kShutdown) || IsAtHighestRate(scenario, Fault::kPause);
  tuning.has_typed_clients = !suspends && (interrupts || choices.Below(2) != 0);
  if (scenario.fault_ppm[Fault::kClockDrift] != 0) tuning.drift_ppm_max = 50'000;
  tuning.old_release_version = choices.Below(2) == 0 ? kvsm::kClusterVersionAuth : kvsm::kClusterVersionChecks;
  // Several learners need the newest release on all members.
  tuning.has_observers = scenario.fault_ppm[Fault::kVersionChange] == 0 &&
                         ((scenario.fault_ppm[Fault::kMembership] != 0 && choices.Below(3) == 2) ||
                          scenario.fault_ppm[Fault::kForceNewCluster] != 0);
  if (!suspends && choices.Below(2) == 0) return tuning;
  const auto some_servers = static_cast<ServerSet>(choices.Below(1 << kServersMax) << 1) | Only(1);
  const auto all_servers = static_cast<ServerSet>(((1 << kServersMax) - 1) << 1);
  tuning.zookeeper_servers = choices.Below(3) == 2 ? some_servers : all_servers;
  tuning.zookeeper = zk::DrawOptions(choices, scenario);
  zk::DrawSettings(world, tuning.zookeeper);
  constexpr uint64_t kSliceUnits[] = {0, 0, 10, 40};
  tuning.slice_units = kSliceUnits[choices.Below(std::size(kSliceUnits))];
  return tuning;
}

}  // namespace

Context::Context(World& run) : StackContext(run), tuning(DrawTuning(run)), clusters(1) {
  world.counters.service.resize(kGoalNames.size());
}

void Context::ReachTypedCall(std::string_view name) {
  const auto from_end = static_cast<size_t>(kTypedCalls.end() - std::ranges::find(kTypedCalls, name));
  LOCKSTEP_CHECK(from_end != 0);
  ++world.counters.service[kGoalNames.size() - from_end];
}

Issued Context::IssuedSoFar() const {
  Issued issued;
  for (const ClusterRecord& cluster : clusters) {
    issued.revision = std::max(issued.revision, cluster.applied_revision);
    issued.zxid = std::max(issued.zxid, cluster.newest_zxid);
    // A second recovery relies on the wall clock (docs/limits.md).
    if (has_fault(Fault::kClockJump)) break;
  }
  return issued;
}

bool Context::IsInjectedIoError(std::string_view message) const {
  const auto& faults = world.counters.faults;
  const auto mentions = [message](const char* text) { return message.contains(text); };
  return (faults[Fault::kDamagedRead] != 0 && mentions("Corruption")) ||
         (faults[Fault::kSyncFailure] != 0 && mentions(kSyncErrorText)) ||
         (faults[Fault::kWriteFailure] + faults[Fault::kSnapshotFailure] != 0 && mentions(kWriteErrorText));
}

}  // namespace lockstep::sim::member
