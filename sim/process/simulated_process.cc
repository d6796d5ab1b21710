#include "sim/process/simulated_process.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "sim/rare_moments.h"

namespace lockstep::sim {
namespace {

// Returns true for spare and unfinished files, on which nothing relies after a power loss, and for those of RocksDB,
// which syncs its directories in later tasks.
bool MayLoseName(const std::string& path) {
  return absl::StrContains(path, "/spare-") || path.ends_with("/reserve") || path.ends_with(".part") ||
         path.ends_with(".sst") || absl::StrContains(path, "/MANIFEST-");
}

}  // namespace

SimulatedProcess::SimulatedProcess(StackContext& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk,
                                   int64_t drift_ppm_max)
    : FaultyDisk(context.world, *disk),
      server_(server),
      id_(++context.processes_started),
      disk_(std::move(disk)),
      tasks_(world_.now),
      stack_(context),
      random_(Choices::Seeded(id_)),
      network_(context, tasks_, server, is_dead_) {
  if (can_fail()) context.MaybeDrift(tasks_, server, drift_ppm_max);
}

void SimulatedProcess::MaybeStartOnFullDisk() {
  if (!can_fail() || !world_.Strikes(Fault::kDiskFull)) return;
  world_.Inject(Fault::kDiskFull, FaultPhase::kOnce, {server_, 0});
  FillDiskUntil(world_.now + stack_.DrawDuration());
}

void SimulatedProcess::EndStartup() {
  is_starting_ = false;
  operations_until_death_ = 0;
}

uint64_t SimulatedProcess::Draw() {
  const auto stream = world_.DrawAs(StreamKind::kEntropy, server_);
  const uint64_t bits = world_.over ? 0 : world_.choices.Below(UINT64_MAX);
  return bits != 0 ? bits : random_.Bits();
}

void SimulatedProcess::Kill() {
  if (!std::exchange(is_dead_, true)) disk_at_death_ = std::make_shared<runtime::MemoryDisk>(disk_->Clone());
}

void SimulatedProcess::CutPower() {
  loses_power_ = true;
  Kill();
}

void SimulatedProcess::ExitAtOnce() {
  has_exited_ = has_exited_ || !is_dead_;
  Kill();
}

void SimulatedProcess::BeginTeardown() {
  if (is_dead_) network_.Disconnect();
}

std::shared_ptr<runtime::MemoryDisk> SimulatedProcess::EndTeardown() {
  tasks_.Clear();
  return is_dead_ ? disk_at_death_ : disk_;
}

std::optional<Fault> SimulatedProcess::DrawDeath(Operation operation, const std::string& /*path*/) {
  if (operations_until_death_ != 0 && --operations_until_death_ == 0) return Fault::kCrashAtStartup;
  if (!is_starting_ && DrawCrashAt(operation)) return Fault::kCrashAtFile;
  return std::nullopt;
}

void SimulatedProcess::MaybeDie(Operation operation, const std::string& path) {
  const std::optional<Fault> fault = can_fail() ? DrawDeath(operation, path) : std::nullopt;
  if (!fault.has_value()) return;
  world_.Inject(*fault, FaultPhase::kOnce, {server_, 0});
  stack_.Log(server_, "dies at an operation on " + path);
  Kill();
}

bool SimulatedProcess::MeetRareFault(const std::string& path) {
  if (!can_fail() || !IsInRareProcedure(path)) return false;
  const Scenario& scenario = world_.scenario;
  if (world_.rare_operations[id_]++ != scenario.rare_operation || id_ != scenario.rare_process) return false;
  stack_.Log(server_, "the repetition's fault strikes at an operation on " + path);
  stack_.EndFaultPhaseSoon();
  switch (static_cast<RareFault>(scenario.rare_fault)) {
    case RareFault::kPowerLoss:
      world_.Inject(Fault::kCrashAtFile, FaultPhase::kOnce, {server_, 0});
      CutPower();
      break;
    case RareFault::kIoError:
      return true;
    case RareFault::kFullDisk:
      world_.Inject(Fault::kDiskFull, FaultPhase::kOnce, {server_, 0});
      FillDiskUntil(world_.now + stack_.DrawDuration());
      LeaveNoSpace();
      break;
  }
  return false;
}

absl::Status SimulatedProcess::BeginOperation(Operation operation, const std::string& path) {
  if (operation == Operation::kRead) return absl::OkStatus();
  has_changed_names_ = has_changed_names_ || operation == Operation::kNames;
  MaybeDie(operation, path);
  if (is_starting_ && operation == Operation::kSync && !absl::StrContains(path, "/keys")) ++startup_syncs_;
  if (operation == Operation::kWrite && !failing_part_.empty() && absl::StrContains(path, failing_part_)) {
    has_failed_chosen_write_ = true;
    return Fail(Fault::kSnapshotFailure, path);
  }
  return MeetRareFault(path) ? Fail(Fault::kWriteFailure, path) : absl::OkStatus();
}

int64_t SimulatedProcess::DelayMicros() {
  return is_dead_ ? 0 : FaultyDisk::DelayMicros() + std::max<int64_t>(0, stalled_until() - world_.now);
}

void SimulatedProcess::CheckNames() {
  // A user's program makes each file operation in a task of its own, and need not sync anything.
  if (!world_.checks.properties || world_.scenario.stack == Stack::kApplication) return;
  // A procedure that has failed leaves its names as they are.
  if (!std::exchange(has_changed_names_, false) || is_dead_ || has_had_io_error() || has_had_full_disk()) return;
  for (const std::string& path : disk_->SyncedFilesWithUnsyncedNames()) {
    if (inherited_names_.contains(path) || MayLoseName(path)) continue;
    return world_.Fail("NamesDurable", node(),
                       path + " is synced, but its directory is not, so a power loss may undo it");
  }
}

}  // namespace lockstep::sim
