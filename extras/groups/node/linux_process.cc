#include "extras/groups/node/linux_process.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/node/multi_metrics.h"
#include "runtime/node/addresses.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/pooled_files.h"
#include "runtime/recording/shared_recorder.h"

namespace lockstep::runtime {
namespace {

// The client and metrics ports leave this many more file descriptors unused than the peer port does, so that their
// connections cannot lock peers out.
constexpr uint32_t kFilesReservedForPeers = 150;
constexpr int64_t kTroublePollMicros = 1'000'000;

}  // namespace

LinuxProcess::LinuxProcess(MultiNodeOptions options)
    : options_(paths::WithAbsolutePaths(std::move(options))), entropy_(loop_.calls()) {}

LinuxProcess::~LinuxProcess() { StopWorkers(); }

absl::Status LinuxProcess::Open(MachineFactory make_machine) {
  if (!loop_.status().ok()) return loop_.status();
  auto pool = WorkerPool::Start(options_.workers);
  if (!pool.ok()) return pool.status();
  pool_ = *std::move(pool);
  absl::Status status = OpenDirectories();
  if (status.ok()) status = OpenGroups(std::move(make_machine));
  return status.ok() ? ServeMetrics() : status;
}

absl::Status LinuxProcess::OpenDisk(const std::string& directory, Disk& disk, std::unique_ptr<FileCache>& cache) {
  auto files = PosixFiles::Make(loop_, directory, SyncMethod::kThread);
  if (!files.ok()) return files.status();
  auto lock = LockFolder((*files)->PlaceOf(""), loop_.calls());
  if (!lock.ok()) return lock.status();
  disk = {*std::move(lock), *std::move(files)};
  cache = std::make_unique<FileCache>(*disk.files, options_.idle_files_max);
  return absl::OkStatus();
}

absl::Status LinuxProcess::OpenDirectories() {
  absl::Status status = OpenDisk(options_.directory, disk_, cache_);
  if (status.ok() && !options_.data_directory.empty())
    status = OpenDisk(options_.data_directory, bulk_disk_, bulk_cache_);
  if (!status.ok()) return status;
  // The Raft log and the trace recording each have their own PosixFiles, so that their writes never queue behind other
  // work.
  auto files = PosixFiles::Make(loop_, disk_.files->PlaceOf(""), SyncMethod::kBest);
  if (!files.ok()) return files.status();
  log_files_ = *std::move(files);
  if (options_.recording_bytes == 0) return absl::OkStatus();
  files = PosixFiles::Make(loop_, disk_.files->PlaceOf(""), SyncMethod::kThread);
  if (!files.ok()) return files.status();
  recording_files_ = *std::move(files);
  recorder_ = std::make_unique<SharedRecorder>(
      *recording_files_, loop_, loop_,
      RecorderOptions{.bytes_max = options_.recording_bytes, .cluster = options_.cluster});
  return absl::OkStatus();
}

absl::Status LinuxProcess::OpenGroups(MachineFactory make_machine) {
  observers_ = std::make_unique<ProcessObservers>(options_, recorder_.get());
  for (const Disk* const disk : {&disk_, &bulk_disk_}) {
    if (disk->files == nullptr) continue;
    for (const absl::Status& why : disk->files->exposed())
      observers_->Log(LogSeverity::kWarning, std::string(why.message()));
  }
  auto tls = LoadCertificates(options_.tls_policy);
  if (!tls.ok()) return tls.status();
  const auto paused = [this](const absl::Status& why, uint32_t /*arrived*/) {
    observers_->OnTrouble("other processes", why);
  };
  network_ = std::make_unique<TcpNetwork>(loop_, *tls, TcpOptions{.paused = paused, .is_urgent = true});
  auto groups = GroupSet::Open({.clock = loop_,
                                .scheduler = loop_.urgent(),
                                .entropy = entropy_,
                                .network = *network_,
                                .files = *log_files_,
                                .disks = *this,
                                .make_machine = std::move(make_machine),
                                .peers_observer = observers_.get(),
                                .hooks = observers_->hooks()},
                               options_);
  if (!groups.ok()) return groups.status();
  groups_ = *std::move(groups);
  StartVitals(*std::move(tls));
  placement_ = std::make_unique<Placement>(loop_, entropy_, *groups_, options_.placement);
  if (options_.log != nullptr) LogTroubles();
  return ServeAdministrators();
}

absl::Status LinuxProcess::ServeAdministrators() {
  AdminOptions admin = options_.admin;
  std::error_code error;
  if (!admin.backup_directory.empty())
    admin.backup_directory = std::filesystem::absolute(admin.backup_directory, error);
  if (error) return ErrnoStatus(error.value(), options_.admin.backup_directory, "resolve");
  const AdminService::Host host{loop_,
                                *groups_,
                                [this]() -> Placement& { return *placement_; },
                                std::bind_front(&BackupDirectories::Open, &backups_),
                                [this](const std::string& line) { observers_->Log(LogSeverity::kInfo, line); },
                                std::bind_front(&BackupDirectories::RunAside, &backups_)};
  admin_ = std::make_unique<AdminService>(host, std::move(admin));
  return absl::OkStatus();
}

// Logs each change of a state machine's health. The observers log all other events.
void LinuxProcess::LogTroubles() {
  trouble_timer_.Set(kTroublePollMicros, [this] { LogTroubles(); });
  std::map<GroupId, absl::Status> before = std::exchange(logged_troubles_, {});
  for (const GroupId group : groups_->groups()) {
    if (groups_->FindMachine(group) == nullptr) continue;
    const absl::Status health = groups_->status(group)->machine.health;
    if (!health.ok()) logged_troubles_[group] = health;
    if (health == before[group]) continue;
    observers_->Log(
        health.ok() ? LogSeverity::kInfo : LogSeverity::kError,
        absl::StrCat("group ", group, ": ", health.ok() ? "the state machine is healthy again" : health.message()));
  }
}

absl::StatusOr<std::shared_ptr<TlsContext>> LinuxProcess::LoadCertificates(const TlsPolicy& policy) {
  if (!options_.tls.has_value()) return nullptr;
  return TlsContext::Load(*options_.tls, policy, [this](TlsEvent event, const std::string& whom, const auto& why) {
    if (event != TlsEvent::kReloaded) observers_->OnTrouble(whom, why);
  });
}

void LinuxProcess::StartVitals(std::shared_ptr<TlsContext> tls) {
  vitals_ = std::make_unique<NodeVitals>(loop_, options_.replica.driver.election_timeout_micros, [this] {
    std::vector<const Group*> running;
    for (const GroupId group : groups_->groups()) running.push_back(groups_->Find(group));
    return running;
  });
  vitals_->WatchDisk(*disk_.files);
  if (bulk_disk_.files != nullptr) vitals_->WatchDisk(*bulk_disk_.files, {{"disk", "bulk"}});
  vitals_->WatchCertificate("members", std::move(tls));
}

absl::Status LinuxProcess::ServeMetrics() {
  if (options_.metrics_address.empty()) return absl::OkStatus();
  metrics_network_ = std::make_unique<TcpNetwork>(loop_, nullptr, TcpOptions{.reserved_files = kFilesReservedForPeers});
  metrics_port_ = std::make_unique<MetricsPort>(
      loop_, *metrics_network_,
      MetricsPort::Pages{.metrics = [this] { return Metrics(); }, .health = [this] { return HealthOf(*groups_); }});
  return metrics_port_->Listen(options_.metrics_address);
}

absl::Status LinuxProcess::ServeClients(const std::string& address, const std::string& announced) {
  if (client_network_ != nullptr) return absl::FailedPreconditionError("this process already serves clients");
  absl::Status status = CheckClientAddress(address, announced);
  if (status.ok() && !announced.empty()) status = CheckAddress("announced", announced, true);
  if (!status.ok()) return status;
  auto tls = LoadCertificates(ClientPortPolicy(options_.tls_policy));
  if (!tls.ok()) return tls.status();
  auto network =
      std::make_unique<TcpNetwork>(loop_, *tls, vitals_->WatchClientPort({.reserved_files = kFilesReservedForPeers}));
  status = groups_->ServeClients(*network, address, announced);
  if (!status.ok()) return status;
  client_network_ = std::move(network);
  vitals_->WatchCertificate("clients", *std::move(tls));
  return status;
}

std::string LinuxProcess::Metrics() {
  return MetricsOf(*groups_, placement_->stats(), pool_->stats(), loop_.turns()) + vitals_->Metrics();
}

void LinuxProcess::StopBalancing() {
  PlacementOptions options = options_.placement;
  options.balances_leaders = false;
  options.rebuilds_replicas = false;
  placement_.reset();
  placement_ = std::make_unique<Placement>(loop_, entropy_, *groups_, options);
}

void LinuxProcess::StopWorkers() {
  if (pool_ != nullptr) pool_->Stop();
}

void LinuxProcess::Close(const std::function<void()>& done) {
  metrics_port_.reset();
  trouble_timer_.Stop();
  admin_.reset();
  placement_.reset();
  vitals_.reset();
  groups_->Flush();
  groups_.reset();
  if (recorder_ == nullptr) return done();
  recorder_->Flush([done](const absl::Status& /*status*/) { done(); });
}

void LinuxProcess::Release() {
  metrics_network_.reset();
  client_network_.reset();
  network_.reset();
  observers_.reset();
  recorder_.reset();
  recording_files_.reset();
  log_files_.reset();
  bulk_disk_.lock.reset();
  disk_.lock.reset();
}

FileCache& LinuxProcess::CacheOf(DiskRole disk) {
  return disk == DiskRole::kData && bulk_cache_ != nullptr ? *bulk_cache_ : *cache_;
}

std::unique_ptr<Files> LinuxProcess::OpenView(DiskRole disk, const std::string& directory) {
  return std::make_unique<PooledFiles>(loop_, *pool_, CacheOf(disk), directory);
}

absl::StatusOr<std::vector<std::string>> LinuxProcess::ListDirectories(DiskRole disk, const std::string& directory) {
  const std::string path = CacheOf(disk).files().PlaceOf(directory);
  std::vector<std::string> names;
  std::error_code error;
  std::filesystem::directory_iterator at(path, error);
  if (error == std::errc::no_such_file_or_directory) return names;
  while (!error && at != std::filesystem::directory_iterator()) {
    if (at->is_directory(error)) names.push_back(at->path().filename().string());
    if (!error) at.increment(error);
  }
  if (error) return ErrnoStatus(error.value(), path, "list");
  std::ranges::sort(names);
  return names;
}

absl::Status LinuxProcess::RemoveTree(DiskRole disk, const std::string& directory) {
  if (directory.empty()) return absl::InvalidArgumentError("the path of the directory to remove is empty");
  const std::filesystem::path path = CacheOf(disk).files().PlaceOf(directory);
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) return ErrnoStatus(error.value(), path.string(), "remove the directory");
  const absl::Status synced = SyncFolder(loop_.calls(), path.parent_path().string());
  return absl::IsNotFound(synced) ? absl::OkStatus() : synced;
}

}  // namespace lockstep::runtime
