#include "extras/groups/sim/process.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

using runtime::DiskRole;

// Returns the group of a directory such as "groups/7-0", or 0 for a directory of the whole process.
GroupId GroupOfDirectory(const std::string& directory) {
  const size_t begin = directory.find('/') + 1;
  GroupId group = 0;
  return absl::SimpleAtoi(directory.substr(begin, directory.find('-') - begin), &group) ? group : 0;
}

// With leader leases, the drift must stay within the bound that the scenario gives for them.
int64_t DriftPpmMax(const Scenario& scenario) {
  return scenario.options.lease_micros != 0 ? scenario.clock_drift_ppm_max : 50'000;
}

}  // namespace

std::string PathOn(const Tuning& tuning, DiskRole disk, const std::string& directory) {
  const std::string root = disk == DiskRole::kData && tuning.has_data_disk ? "bulk" : "main";
  return directory.empty() ? root : root + "/" + directory;
}

std::string DirectoryOfReplica(const Tuning& tuning, DiskRole disk, GroupId group, NodeId replica) {
  const char* const parent = disk == DiskRole::kLog ? "groups/" : "data/";
  return PathOn(tuning, disk, absl::StrCat(parent, group, "-", replica.incarnation));
}

class Process::BackupFaults final : public runtime::DiskFaults {
 public:
  explicit BackupFaults(Process& process) : process_(process) {}

  absl::Status OnWrite(const std::string& path, uint64_t /*offset*/, size_t /*size*/) override { return OnSync(path); }
  absl::Status OnRead(const std::string& path, uint64_t /*offset*/, std::span<char> /*bytes*/) override {
    return OnSync(path);
  }
  absl::Status OnSync(const std::string& path) override {
    return process_.MeetFailure(path) ? absl::ErrnoToStatus(EIO, path) : absl::OkStatus();
  }

 private:
  Process& process_;
};

// ViewFaults injects faults into the file operations that one replica, or the process itself, makes on one disk.
class Process::ViewFaults final : public runtime::DiskFaults {
 public:
  ViewFaults(Process& process, DiskRole disk, GroupId group) : process_(process), disk_(disk), group_(group) {}

  absl::Status OnWrite(const std::string& path, uint64_t offset, size_t size) override {
    if (process_.MeetFailure(path)) return process_.Fail(Fault::kWriteFailure, path);
    return process_.OnWrite(path, offset, size);
  }
  absl::Status OnSync(const std::string& path) override {
    return process_.MeetFailure(path) ? process_.Fail(Fault::kSyncFailure, path) : process_.OnSync(path);
  }
  absl::Status OnNames(const std::string& path) override {
    return process_.MeetFailure(path) ? process_.Fail(Fault::kWriteFailure, path) : process_.OnNames(path);
  }
  absl::Status OnRead(const std::string& path, uint64_t offset, std::span<char> bytes) override {
    return process_.OnRead(path, offset, bytes);
  }
  uint64_t capacity_bytes() override {
    return process_.full_disk_.value_or(disk_) == disk_ ? process_.capacity_bytes() : UINT64_MAX;
  }
  int64_t SyncMicros() override { return process_.SyncMicros(); }
  void Block(int64_t micros) override {
    process_.awaited_groups_.insert(group_);
    process_.Block(micros);
  }
  int64_t DelayMicros() override {
    return std::max(process_.DelayMicros(), process_.replicas_stalled_until_[group_] - process_.world_.now);
  }

 private:
  Process& process_;
  const DiskRole disk_;
  const GroupId group_;
};

Process::Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk)
    : SimulatedProcess(context, server, std::move(disk), DriftPpmMax(context.world.scenario)),
      context_(context),
      backup_faults_(std::make_unique<BackupFaults>(*this)),
      sockets_(network().Open()),
      files_(OpenView(DiskRole::kLog, "")) {
  runtime::DiskFaults no_faults;
  runtime::MemoryFiles mounts(*disk_, tasks_, no_faults);
  for (const DiskRole role : {DiskRole::kLog, DiskRole::kData}) {
    mounts.MakeDirectory(PathOn(context.tuning, role, "")).IgnoreError();
  }
  Choices& choices = world_.choices;
  if (world_.Strikes(Fault::kCrashAtStartup)) operations_until_death_ = 1 + choices.Below(4 << choices.Below(4));
}

Process::~Process() = default;

void Process::FillDiskUntil(int64_t micros) {
  SimulatedProcess::FillDiskUntil(micros);
  using Which = std::optional<DiskRole>;
  full_disk_ = context_.tuning.has_data_disk ? context_.Pick<Which>({DiskRole::kData, DiskRole::kLog, {}}) : Which();
}

void Process::FailSoon() {
  operations_until_failure_ = 1 + world_.choices.Below(4 << world_.choices.Below(5));
  fails_until_micros_ = world_.now + 2 * context_.pace_micros();
}

bool Process::MeetFailure(const std::string& path) {
  if (world_.now >= fails_until_micros_ || is_dead() || world_.over || --operations_until_failure_ != 0) return false;
  fails_until_micros_ = 0;
  context_.Reach(Goal::kStepFailed);
  context_.Log(server_, "the command's step fails at an operation on " + path);
  const uint64_t how = world_.choices.Below(4);
  if (how < 2) return true;
  world_.Inject(Fault::kCrashAtFile, FaultPhase::kOnce, {server_, 0});
  how == 2 ? Kill() : CutPower();
  return false;
}

std::optional<Goal> Process::FindCleanup(const std::string& path) const {
  if (cleanups_.removes_replica) return Goal::kCrashWhileRemoving;
  if (cleanups_.rewrites_log && path.starts_with(kSharedLogPath)) return Goal::kCrashWhileRewriting;
  if (cleanups_.collects_packs && absl::StrContains(path, "/packs")) return Goal::kCrashWhileCollecting;
  return std::nullopt;
}

std::optional<Fault> Process::DrawDeath(Operation operation, const std::string& path) {
  std::optional<Fault> fault = SimulatedProcess::DrawDeath(operation, path);
  const std::optional<Goal> cleanup = FindCleanup(path);
  if (!cleanup.has_value()) return fault;
  uint32_t ppm = world_.scenario.fault_ppm[Fault::kCrashAtCleanup];
  if (context_.tuning.aims_at_packs) ppm = operation != Operation::kWrite && path.ends_with(".pack") ? 2 * ppm : 0;
  if (!fault.has_value() && world_.Strikes(Fault::kCrashAtCleanup, ppm)) fault = Fault::kCrashAtCleanup;
  if (fault.has_value()) context_.Reach(*cleanup);
  return fault;
}

runtime::DiskFaults& Process::FaultsOfView(DiskRole disk, GroupId group) {
  std::unique_ptr<ViewFaults>& faults = view_faults_[{disk, group}];
  if (faults == nullptr) faults = std::make_unique<ViewFaults>(*this, disk, group);
  return *faults;
}

std::unique_ptr<runtime::Files> Process::OpenView(DiskRole disk, const std::string& directory) {
  return OpenSubdirectory(*disk_, tasks_, FaultsOfView(disk, GroupOfDirectory(directory)),
                          PathOn(context_.tuning, disk, directory), context_.tuning.completions);
}

absl::StatusOr<std::vector<std::string>> Process::ListDirectories(DiskRole disk, const std::string& directory) {
  const std::string path = PathOn(context_.tuning, disk, directory);
  if (!disk_->IsDirectory(path)) return std::vector<std::string>();
  return runtime::MemoryFiles(*disk_, tasks_, FaultsOfView(disk, 0)).ListDirectories(path);
}

absl::Status Process::RemoveTree(DiskRole disk, const std::string& directory) {
  runtime::MemoryFiles files(*disk_, tasks_, FaultsOfView(disk, 0));
  const std::string path = PathOn(context_.tuning, disk, directory);
  if (absl::Status status = sim::RemoveTree(files, *disk_, path); !status.ok()) return status;
  const std::string parent = path.substr(0, path.rfind('/'));
  return disk_->IsDirectory(parent) ? files.SyncDirectory(parent) : absl::OkStatus();
}

}  // namespace lockstep::sim::multi
