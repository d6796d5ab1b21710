#include "sim/multi/process.h"

#include <algorithm>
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

bool IsOfSharedLog(const std::string& path) { return absl::StrContains(path, "/shared-log"); }

}  // namespace

std::string PathOn(const Tuning& tuning, DiskRole disk, const std::string& directory) {
  const std::string root = disk == DiskRole::kData && tuning.has_data_disk ? "bulk" : "main";
  return directory.empty() ? root : root + "/" + directory;
}

std::string DirectoryOfReplica(const Tuning& tuning, DiskRole disk, GroupId group, NodeId replica) {
  const char* const parent = disk == DiskRole::kLog ? "groups/" : "data/";
  return PathOn(tuning, disk, absl::StrCat(parent, group, "-", replica.incarnation));
}

// ViewFaults injects faults into the file operations that one replica, or the process itself, makes on one disk.
class Process::ViewFaults final : public runtime::DiskFaults {
 public:
  ViewFaults(Process& process, DiskRole disk, GroupId group) : process_(process), disk_(disk), group_(group) {}

  absl::Status OnWrite(const std::string& path, uint64_t /*offset*/, size_t /*size*/) override {
    process_.MaybeDie(path, 1);
    if (!process_.MaybeInjectIoError(Fault::kWriteFailure)) return absl::OkStatus();
    return absl::DataLossError(path + ": cannot write: Input/output error");
  }

  absl::Status OnSync(const std::string& path) override {
    process_.MaybeDie(path, 4);
    const World& world = process_.world_;
    if (!world.faults_on || world.now >= process_.syncs_fail_until_) return absl::OkStatus();
    process_.has_had_io_error_ = true;
    return absl::DataLossError(path + ": cannot sync: Input/output error");
  }

  absl::Status OnNames(const std::string& path) override {
    process_.MaybeDie(path, 8);
    return absl::OkStatus();
  }

  // Corrupts reads only after startup. During recovery, a corrupted read at the end of the log would be
  // indistinguishable from a torn write.
  absl::Status OnRead(const std::string& /*path*/, uint64_t /*offset*/, std::span<char> bytes) override {
    if (!process_.is_starting_ && !bytes.empty() && process_.MaybeInjectIoError(Fault::kDamagedRead)) {
      bytes[process_.world_.choices.Below(bytes.size())] ^= 1;
    }
    return absl::OkStatus();
  }

  uint64_t capacity_bytes() override {
    const bool is_full = process_.world_.now < process_.full_until_ && process_.full_disk_.value_or(disk_) == disk_;
    return is_full ? process_.full_bytes_ : UINT64_MAX;
  }

  int64_t DelayMicros() override {
    World& world = process_.world_;
    if (process_.is_dead_) return 0;
    int64_t delay = world.DiskDelay();
    if (world.now < process_.slow_until_) delay *= world.choices.Between(8, 64);
    return delay + std::max({world.now, process_.stalled_until_, process_.replicas_stalled_until_[group_]}) - world.now;
  }

 private:
  Process& process_;
  const DiskRole disk_;
  const GroupId group_;
};

Process::Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk)
    : context_(context),
      world_(context.world),
      server_(server),
      disk_(std::move(disk)),
      random_(Choices::Seeded(world_.choices.Bits() + ++context.processes_started)),
      tasks_(world_.now),
      network_(context.wires.network(), tasks_, StackWires::HostName(server), is_dead_),
      handle_(network_.Open()),
      files_(OpenView(DiskRole::kLog, "")) {
  runtime::DiskFaults no_faults;
  runtime::MemoryFiles mounts(*disk_, tasks_, no_faults);
  for (const DiskRole role : {DiskRole::kLog, DiskRole::kData}) {
    mounts.MakeDirectory(PathOn(context.tuning, role, "")).IgnoreError();
  }
  Choices& choices = world_.choices;
  if (world_.Strikes(Fault::kCrashAtStartup)) operations_until_death_ = 1 + choices.Below(4 << choices.Below(4));
  // If the scenario uses leader leases, the clock drift must stay within the bound that the scenario gives for them.
  const Scenario& scenario = world_.scenario;
  const int64_t drift_max = scenario.options.lease_micros != 0 ? scenario.clock_drift_ppm_max : 50'000;
  if (world_.Strikes(Fault::kClockDrift)) {
    const int64_t drift = choices.Between(-drift_max, drift_max);
    world_.Inject(Fault::kClockDrift, FaultPhase::kOnce, {server_, 0}, kNoNode, drift);
    tasks_.SetDrift(drift);
  }
}

Process::~Process() = default;

void Process::EndStartup() {
  is_starting_ = false;
  operations_until_death_ = 0;
}

void Process::FillDiskUntil(int64_t micros) {
  full_until_ = micros;
  if (micros == 0) return;
  has_had_full_disk_ = true;
  full_bytes_ = disk_->used_bytes() + world_.choices.Below(1 << world_.choices.Below(14));
  using Which = std::optional<DiskRole>;
  full_disk_ = context_.tuning.has_data_disk ? context_.Pick<Which>({DiskRole::kData, DiskRole::kLog, {}}) : Which();
}

std::optional<Goal> Process::FindCleanup(const std::string& path) const {
  if (cleanups_.removes_replica) return Goal::kCrashWhileRemoving;
  if (cleanups_.rewrites_log && IsOfSharedLog(path)) return Goal::kCrashWhileRewriting;
  if (cleanups_.collects_packs && absl::StrContains(path, "/packs")) return Goal::kCrashWhileCollecting;
  return std::nullopt;
}

void Process::MaybeDie(const std::string& path, uint32_t weight) {
  if (is_dead_ || !world_.faults_on) return;
  const std::optional<Goal> cleanup = FindCleanup(path);
  Fault fault = Fault::kCrashAtFile;
  if (operations_until_death_ != 0 && --operations_until_death_ == 0) {
    fault = Fault::kCrashAtStartup;
  } else if (cleanup.has_value() && world_.Strikes(Fault::kCrashAtCleanup)) {
    fault = Fault::kCrashAtCleanup;
  } else if (!world_.choices.Chance(std::min(world_.scenario.fault_ppm[fault] * weight / 2, 200'000u))) {
    return;
  }
  world_.Inject(fault, FaultPhase::kOnce, {server_, 0});
  context_.Log(server_, "dies at an operation on " + path);
  if (cleanup.has_value()) context_.Reach(*cleanup);
  Kill();
}

bool Process::MaybeInjectIoError(Fault fault) {
  if (is_dead_ || !world_.Strikes(fault)) return false;
  has_had_io_error_ = true;
  world_.Inject(fault, FaultPhase::kOnce, {server_, 0});
  return true;
}

void Process::Kill() {
  if (!std::exchange(is_dead_, true)) disk_at_death_ = std::make_shared<runtime::MemoryDisk>(disk_->Clone());
}

void Process::BeginTeardown() {
  Kill();
  network_.Disconnect();
}

std::shared_ptr<runtime::MemoryDisk> Process::EndTeardown() {
  tasks_.Clear();
  return disk_at_death_;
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
