#include "server/sim/member/process.h"

#include <deque>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvsm/disk/database.h"
#include "runtime/memory/background_work.h"
#include "runtime/rocks/storage_environment.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/simulated_node.h"
#include "sim/process/directories.h"
#include "sim/rocks/disk_engine_options.h"
#include "sim/rocks/simulated_environment.h"
#include "sim/server_disk.h"

namespace lockstep::sim::member {
namespace {

// A start may have to finish a restore and force a new cluster. At 100 ms each, this many syncs take 15 seconds.
constexpr int kStartupSyncsMax = 150;

// Returns an Ed25519 key in PKCS #8, whose signatures are deterministic. Its text also serves as an HMAC secret.
std::string JwtKey() {
  // The DER encoding is a fixed header, followed by the 32 bytes of the private key.
  std::string der("\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20", 16);
  der.append(32, 'k');
  return "-----BEGIN PRIVATE KEY-----\n" + absl::Base64Escape(der) + "\n-----END PRIVATE KEY-----\n";
}

class SimulatedExecutor final : public server::Executor {
 public:
  // `is_working` is true while any work runs.
  SimulatedExecutor(World& world, runtime::Scheduler& scheduler, bool& is_working)
      : world_(world), is_working_(is_working), timer_(scheduler) {}

  void Run(std::function<void()> work, std::function<void()> done) override {
    jobs_.emplace_back(std::move(work), std::move(done));
    if (!timer_.is_set()) Schedule();
  }

 private:
  void Schedule() {
    timer_.Set(world_.over ? 0 : world_.DiskDelay(), [this] {
      const auto [work, done] = std::move(jobs_.front());
      jobs_.pop_front();
      if (!jobs_.empty()) Schedule();
      is_working_ = true;
      work();
      is_working_ = false;
      done();
    });
  }

  World& world_;
  bool& is_working_;
  std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs_;
  runtime::Timer timer_;
};

class SimulatedLock final : public server::DirectoryLock {
 public:
  SimulatedLock(std::set<std::string>& locked, std::string path) : locked_(locked), path_(std::move(path)) {}
  ~SimulatedLock() override { locked_.erase(path_); }

 private:
  std::set<std::string>& locked_;
  const std::string path_;
};

}  // namespace

std::string_view MessageOf(std::string_view line) {
  constexpr std::string_view kKey = R"("msg":)";
  line.remove_prefix(line.find(kKey) + kKey.size());
  return line.substr(0, line.rfind('}'));
}

Process::Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk)
    : SimulatedProcess(context, server, std::move(disk), context.tuning.drift_ppm_max),
      context_(context),
      files_(*disk_, tasks_, *this) {
  if (context.tuning.links_checkpoints) disk_->SetPlace("/disk");
}

void Process::DrawStartupFaults(bool rewrites_directory) {
  if (!meets_faults()) return;
  rewrites_directory_ = rewrites_directory;
  Choices& choices = world_.choices;
  // An ordinary process start has only a few file operations. A start that switches the storage engine or restores a
  // backup has hundreds, so it is given a higher probability of crashing.
  const bool may_die = world_.MayStrike(Fault::kCrashAtStartup);
  const bool dies = rewrites_directory && may_die ? choices.Below(3) != 0 : world_.Strikes(Fault::kCrashAtStartup);
  // A starting member records each completed stage of its work on the data directory by atomically replacing a small
  // file. A third of the crashes happen just before such a replacement, because that leaves the most for the next
  // start to repair.
  if (dies && choices.Below(3) == 2) {
    replacements_until_death_ = 1 + choices.Below(3);
  } else if (dies) {
    operations_until_death_ = 1 + choices.Below(8 << choices.Below(6));
  }
  MaybeStartOnFullDisk();
  if (world_.Strikes(Fault::kStatFailure)) stats_until_failure_ = 1 + choices.Below(8);
}

void Process::MaybeTakePort(const server::Settings& settings) {
  if (!meets_faults() || !world_.MayStrike(Fault::kCrashAtStartup) || world_.choices.Below(4) != 3) return;
  std::vector<std::string> addresses = {settings.listen_clients.front().address, settings.listen_peers.front().address};
  if (!settings.zookeeper.address.empty()) addresses.push_back(settings.zookeeper.address);
  taken_address_ = context_.Pick(addresses);
  context_.Log(server_, "another program listens on " + taken_address_);
  other_program_ = network().Open();
  other_listener_ = other_program_->Listen(taken_address_, [](std::unique_ptr<runtime::Connection>) {}).value();
}

bool Process::IsTakenPortError(const absl::Status& why) const {
  return other_listener_ != nullptr && absl::StrContains(why.message(), taken_address_ + ": somebody listens");
}

void Process::CheckStartupSyncs() {
  context_.Log(server_, absl::StrCat("the start has taken ", startup_syncs(), " syncs"));
  if (is_dead() || startup_syncs() <= kStartupSyncsMax) return;
  world_.Fail("SyncsBounded", {server_, 0}, absl::StrCat("the start has taken ", startup_syncs(), " syncs"));
}

void Process::Exit() {
  ExitAtOnce();
  *has_engine_ended_ = true;
  throw ProcessExit{absl::AbortedError("the member has ended its process")};
}

void Process::BeginTeardown() {
  other_listener_.reset();
  if (is_dead()) *has_engine_ended_ = true;
  SimulatedProcess::BeginTeardown();
}

std::shared_ptr<runtime::MemoryDisk> Process::EndTeardown() {
  std::shared_ptr<runtime::MemoryDisk> left = SimulatedProcess::EndTeardown();
  *has_engine_ended_ = true;
  return left;
}

std::unique_ptr<server::Executor> Process::MakeExecutor() {
  return std::make_unique<SimulatedExecutor>(world_, tasks_, is_in_executor_);
}

absl::Status Process::CreateDirectory(const std::string& path) {
  return disk_->IsDirectory(path) ? absl::OkStatus() : files_.MakeDirectory(path);
}

absl::StatusOr<std::unique_ptr<runtime::Files>> Process::OpenDirectory(const std::string& path) {
  if (absl::Status status = CreateDirectory(path); !status.ok()) return status;
  return OpenSubdirectory(*disk_, tasks_, *this, path);
}

absl::StatusOr<std::unique_ptr<server::DirectoryLock>> Process::LockDirectory(const std::string& path) {
  if (absl::Status status = CreateDirectory(path); !status.ok()) return status;
  if (!locked_.insert(path).second) return absl::UnavailableError(path + " is locked already");
  return std::make_unique<SimulatedLock>(locked_, path);
}

absl::StatusOr<bool> Process::Exists(const std::string& path) {
  if (is_starting() && stats_until_failure_ != 0 && --stats_until_failure_ == 0) {
    has_failed_stat_ = true;
    world_.Inject(Fault::kStatFailure, FaultPhase::kOnce, {server_, 0});
    return absl::UnavailableError(path + ": cannot stat: Input/output error");
  }
  return disk_->Exists(path) || disk_->IsDirectory(path);
}

absl::StatusOr<bool> Process::HasContent(const std::string& path) {
  auto exists = Exists(path);
  if (!exists.ok() || !disk_->IsDirectory(path)) return exists;
  return !files_.List(path)->empty() || !files_.ListDirectories(path)->empty();
}

absl::Status Process::RemoveTree(const std::string& path) { return sim::RemoveTree(files_, *disk_, path); }

absl::StatusOr<std::string> Process::ReadFile(const std::string& path) {
  if (path == kJwtKeyPath) return JwtKey();
  return runtime::ReadWholeFile(files_, path, UINT64_MAX);
}

absl::StatusOr<server::FileInput> Process::OpenInput(const std::string& path) {
  if (!disk_->Exists(path)) return absl::NotFoundError(path + ": no such file");
  return server::FileInput::Of(disk_->Content(path));
}

absl::Status Process::WriteFile(const std::string& directory, const std::string& name, std::string_view content) {
  if (absl::Status status = CreateDirectory(directory); !status.ok()) return status;
  if (is_starting() && replacements_until_death_ != 0 && --replacements_until_death_ == 0) operations_until_death_ = 1;
  return runtime::ReplaceFile(files_, directory, name, content);
}

server::HttpResponse Process::ServeRecordingPage(const std::string& /*directory*/,
                                                 const server::HttpRequest& /*request*/) {
  return {.status = 404, .body = "the simulator does not serve recordings\n"};
}

bool Process::has_tiny_caches() {
  const kvsm::DiskOptions& options = engine_options();
  return options.thresholds.block_cache_bytes != options.cache_bytes ||
         options.environment->open_files_max() <= kFewOpenFiles;
}

const kvsm::DiskOptions& Process::engine_options() {
  if (!engine_options_.has_value()) {
    const auto kill = [this] {
      Kill();
      *has_engine_ended_ = true;
    };
    const auto on_table_read = [this] {
      has_read_table_ = has_read_table_ || (!is_in_executor_ && !runtime::IsInBackgroundWork());
    };
    const auto has_ended = [ended = has_engine_ended_] { return *ended; };
    const ServerDisk disk{*disk_, *this, tasks_, id_, has_ended, kill, on_table_read};
    engine_options_ = SimulatedDiskOptions(disk, context_.tuning.engine_variant);
    // Each file of a checkpoint takes a sync, so tiny files would leave a slow disk about a kilobyte per second.
    if (context_.world.scenario.steady_sync_micros != 0) {
      engine_options_->thresholds.table_file_bytes = kvsm::DiskThresholds().table_file_bytes;
    }
  }
  return *engine_options_;
}

absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> Process::OpenEngine(kvsm::DiskOptions options) {
  kvsm::DiskOptions simulated = engine_options();
  simulated.folder = std::move(options.folder);
  simulated.failed = std::move(options.failed);
  return kvsm::DiskDatabase::Open(simulated);
}

// The node's next start finds a term and a snapshot that none of its steps has written.
void Process::OnOfflineElection(const runtime::LogIdentity& node) {
  const auto checks = context_.checks.find(node.cluster);
  if (checks != context_.checks.end()) checks->second.monitor.DiskLost(context_.world.step, node.node);
}

void Process::OnOfflineCommand(const runtime::LogIdentity& /*node*/, const std::shared_ptr<kvsm::Machine>& state,
                               const runtime::Command& command) {
  if (context_.before_apply != nullptr) context_.before_apply(server(), state, {&command, 1});
}

absl::Status Process::RemoveEngine(const std::string& directory) {
  return kvsm::DiskDatabase::Remove(directory, engine_options().environment);
}

absl::StatusOr<server::PeerNetwork> Process::OpenPeerNetwork(const server::Settings& /*settings*/,
                                                             server::SeldomLines& /*log*/) {
  return server::PeerNetwork{.network = network().Open()};
}

absl::StatusOr<server::ClientNetworks> Process::OpenClientNetworks(const server::Settings& settings,
                                                                   server::SeldomLines& /*log*/,
                                                                   server::ClientPortEvents /*events*/) {
  server::ClientNetworks networks;
  for (const auto* urls : {&settings.listen_clients, &settings.listen_metrics, &settings.zookeeper.admin_urls}) {
    for (const server::Url& url : *urls) networks.ports[url.address].network = network().Open();
  }
  if (!settings.zookeeper.address.empty()) networks.zookeeper = network().Open();
  return networks;
}

absl::StatusOr<std::unique_ptr<server::RunningNode>> Process::StartNode(const server::Settings& settings,
                                                                        const runtime::GroupOptions& options,
                                                                        const server::NodeParts& parts) {
  return StartSimulatedNode(context_, *this, settings, options, parts);
}

}  // namespace lockstep::sim::member
