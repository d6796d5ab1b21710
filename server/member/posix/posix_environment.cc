#include "server/member/posix/posix_environment.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "kvsm/disk/database.h"
#include "runtime/lifetime.h"
#include "runtime/node/addresses.h"
#include "runtime/node/node.h"
#include "runtime/node/node_internals.h"
#include "runtime/posix/file_calls.h"
#include "runtime/posix/folders.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/worker.h"
#include "runtime/timing/episode.h"
#include "server/member/posix/backup_path.h"
#include "server/member/posix/last_words.h"
#include "server/member/posix/recording_page.h"
#include "server/member/posix/tcp_networks.h"
#include "server/member/posix/watchdog.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {
namespace {

class ThreadExecutor final : public Executor {
 public:
  explicit ThreadExecutor(runtime::EventLoop& loop) : loop_(loop) {}
  ~ThreadExecutor() override { lifetime_.End(); }

  void Run(std::function<void()> work, std::function<void()> done) override {
    // `work` is moved and never copied, because its closure may hold a list of a million keys.
    worker_.Add([&loop = loop_, work = std::move(work), done = lifetime_.Guard(std::move(done))] {
      work();
      loop.Post(done);
    });
  }

 private:
  runtime::EventLoop& loop_;
  runtime::Lifetime lifetime_;
  runtime::Worker worker_;
};

// Open files accept writes even after they have been deleted, so this lock reports the deletion of its directory.
class DescriptorLock final : public DirectoryLock {
 public:
  DescriptorLock(runtime::EventLoop& loop, std::shared_ptr<const runtime::DirectoryHandle> directory,
                 std::unique_ptr<runtime::Descriptor> descriptor, std::function<void()> deleted)
      : directory_(std::move(directory)),
        descriptor_(std::move(descriptor)),
        deleted_(std::move(deleted)),
        timer_(loop) {
    // Some file systems count no links.
    if (!HasNoLinks()) Poll();
  }

 private:
  bool HasNoLinks() const {
    // The flag keeps a network file system from asking its server, for which the loop must not wait.
    struct statx info = {};
    return statx(descriptor_->fd(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK, &info) == 0 &&
           info.stx_nlink == 0;
  }

  void Poll() {
    constexpr int64_t kPollMicros = 500'000;
    timer_.Set(kPollMicros, [this] { HasNoLinks() ? deleted_() : Poll(); });
  }

  const std::shared_ptr<const runtime::DirectoryHandle> directory_;
  const std::unique_ptr<runtime::Descriptor> descriptor_;
  const std::function<void()> deleted_;
  runtime::Timer timer_;
};

class PosixNode final : public RunningNode {
 public:
  explicit PosixNode(std::unique_ptr<runtime::Node> node) : node_(std::move(node)) {}

  runtime::Group& group() override { return runtime::NodeInternals::GroupOf(*node_); }
  runtime::Recorder* recorder() override { return runtime::NodeInternals::RecorderOf(*node_); }
  std::vector<absl::Status> exposed_directories() const override { return node_->exposed_folders(); }

 private:
  const std::unique_ptr<runtime::Node> node_;
};

}  // namespace

std::unique_ptr<Executor> PosixEnvironment::MakeExecutor() { return std::make_unique<ThreadExecutor>(loop_); }

std::unique_ptr<HostMonitor> PosixEnvironment::MonitorHost(const Settings& settings) {
  return std::make_unique<Watchdog>(log_, settings.data_dir,
                                    runtime::ReportUnitMicros(settings.election_timeout_micros));
}

void PosixEnvironment::AddProcessMetrics(MetricsText& metrics) const {
  const runtime::LoopTurns& turns = loop_.turns();
  metrics.Counter("lockstep_turns_total", "Event loop iterations. Heartbeats and clients wait while one runs.",
                  static_cast<double>(turns.count));
  metrics.Counter("lockstep_turns_long_total", "Event loop iterations longer than 20 ms.",
                  static_cast<double>(turns.long_count));
  metrics.Gauge("lockstep_turn_longest_seconds", "The longest event loop iteration since the start.",
                static_cast<double>(turns.longest_micros) / 1e6);
  metrics.AddProcess();
}

void PosixEnvironment::Exit() {
  if (halt_ != nullptr) halt_();
  if (is_recording_.exchange(false)) {
    // The process must end even if its disk hangs.
    alarm(1);
    RecordLastWords(loop_.calls(), loop_, recording_directory_, log_.TakeNotes()).IgnoreError();
  }
  std::_Exit(1);
}

std::string PosixEnvironment::Resolve(const std::string& path) const {
  const std::shared_ptr<const runtime::DirectoryHandle> locked = locked_.lock();
  if (locked == nullptr || !(path + "/").starts_with(locked_name_ + "/")) return path;
  return locked->path() + path.substr(locked_name_.size());
}

absl::StatusOr<std::unique_ptr<runtime::Files>> PosixEnvironment::OpenDirectory(const std::string& path) {
  auto files = runtime::PosixFiles::Make(loop_, Resolve(path), runtime::SyncMethod::kThread);
  if (!files.ok()) return files.status();
  return std::unique_ptr<runtime::Files>(*std::move(files));
}

absl::StatusOr<std::unique_ptr<DirectoryLock>> PosixEnvironment::LockDirectory(const std::string& path) {
  LOCKSTEP_RETURN_IF_ERROR(runtime::DirectoryHandle::CheckProc());
  LOCKSTEP_RETURN_IF_ERROR(runtime::MakeFolders(loop_.calls(), Resolve(path)));
  const auto directory = std::make_shared<const runtime::DirectoryHandle>(Resolve(path));
  auto lock = runtime::LockFolder(directory->path(), loop_.calls());
  if (!lock.ok()) return lock.status();
  if (locked_.expired()) {
    locked_name_ = path;
    locked_ = directory;
  }
  return std::make_unique<DescriptorLock>(loop_, directory, *std::move(lock), [this, path] {
    log_.Error("the data directory has been deleted while in use: replace this member as if it had lost its disk",
               {{"data-dir", path}});
    Exit();
  });
}

absl::Status PosixEnvironment::MakePrivate(const std::string& path) {
  return runtime::KeepPrivate(loop_.calls(), Resolve(path));
}

absl::StatusOr<bool> PosixEnvironment::Exists(const std::string& path) {
  std::error_code error;
  const auto type = std::filesystem::symlink_status(Resolve(path), error).type();
  if (type == std::filesystem::file_type::not_found) return false;
  if (error) return absl::UnavailableError(absl::StrCat(path, ": cannot stat: ", error.message()));
  return true;
}

absl::StatusOr<bool> PosixEnvironment::HasContent(const std::string& path) {
  std::error_code error;
  const std::filesystem::file_status status = std::filesystem::status(Resolve(path), error);
  if (status.type() == std::filesystem::file_type::not_found) return false;
  const bool is_empty = !error && is_directory(status) && std::filesystem::is_empty(Resolve(path), error);
  if (error) return absl::UnavailableError(absl::StrCat(path, ": cannot be examined: ", error.message()));
  return !is_empty;
}

absl::Status PosixEnvironment::RemoveTree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(Resolve(path), error);
  if (error) return absl::UnavailableError(absl::StrCat(path, ": cannot be removed: ", error.message()));
  return absl::OkStatus();
}

void PosixEnvironment::RemoveIfEmpty(const std::string& path) {
  // Only its name can remove the data directory itself.
  rmdir((path == locked_name_ ? path : Resolve(path)).c_str());
}

absl::StatusOr<std::string> PosixEnvironment::ReadFile(const std::string& path) {
  return runtime::ReadWhole(loop_.calls(), Resolve(path));
}

absl::StatusOr<FileInput> PosixEnvironment::OpenInput(const std::string& path) {
  auto file = runtime::OpenDescriptor(loop_.calls(), Resolve(path), O_RDONLY);
  if (!file.ok()) return file.status();
  return InputOfFile(*std::move(file), path);
}

absl::Status PosixEnvironment::WriteFile(const std::string& directory, const std::string& name,
                                         std::string_view content) {
  return runtime::ReplaceFile(loop_.calls(), Resolve(directory), name, content);
}

HttpResponse PosixEnvironment::ServeRecordingPage(const std::string& directory, const HttpRequest& request) {
  return recording_page_.Serve(Resolve(directory), request);
}

absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> PosixEnvironment::OpenEngine(kvsm::DiskOptions options) {
  options.folder = Resolve(options.folder);
  return kvsm::DiskDatabase::Open(options);
}

absl::Status PosixEnvironment::RemoveEngine(const std::string& directory) {
  return kvsm::DiskDatabase::Remove(Resolve(directory));
}

absl::StatusOr<PeerNetwork> PosixEnvironment::OpenPeerNetwork(const Settings& settings, SeldomLines& log) {
  return OpenTcpPeerNetwork(loop_, settings, log_, log);
}

absl::StatusOr<ClientNetworks> PosixEnvironment::OpenClientNetworks(const Settings& settings, SeldomLines& log,
                                                                    ClientPortEvents events) {
  return OpenTcpClientNetworks(loop_, settings, log_, log, std::move(events));
}

absl::StatusOr<std::unique_ptr<RunningNode>> PosixEnvironment::StartNode(const Settings& settings,
                                                                         const runtime::GroupOptions& options,
                                                                         const NodeParts& parts) {
  const auto tls = MakePeerTls(settings);
  if (!tls.ok()) return tls.status();
  runtime::NodeOptions node_options;
  static_cast<runtime::GroupOptions&>(node_options) = options;
  if (tls->has_value()) {
    node_options.tls = (*tls)->files;
    node_options.tls_policy = (*tls)->policy;
  }
  node_options.directory = Resolve(options.directory);
  node_options.log = nullptr;
  node_options.stamps_directories = false;
  node_options.draws_incarnation = false;
  node_options.wrap_network = parts.wrap_network;
  node_options.recording_bytes = settings.recording_bytes;
  // The cluster may have accepted a peer URL that nobody can dial, such as one with port 99999. That member is merely
  // unreachable, as it was before the restart. Only such a URL in a founder's own flags is an error.
  std::erase_if(node_options.addresses, [&settings](const auto& member) {
    const bool is_in_flags =
        !settings.joins && std::ranges::any_of(settings.initial_cluster, [&member](const auto& founder) {
          return !founder.second.empty() && ParseUrl(founder.second.front()).value_or(Url()).address == member.second;
        });
    return !is_in_flags && !runtime::CheckAddress("addresses", member.second, /*needs_port=*/true).ok();
  });
  const std::string recording = node_options.directory + "/recording";
  const bool has_salt = !settings.answers_salt.empty();
  const auto salted = settings.records_answers ? SaltedFileUpdate(recording, has_salt) : std::nullopt;
  auto node = runtime::Node::Start(loop_, node_options, parts.machine, &parts.observer);
  if (!node.ok()) return node.status();
  recording_directory_ = recording;
  is_recording_ = runtime::NodeInternals::RecorderOf(**node) != nullptr;
  // No client has been served yet. A member with a salt may go on without the file, and then serves less.
  if (salted.has_value()) {
    const absl::Status status = runtime::ReplaceFile(loop_.calls(), recording, kSaltedName, *salted);
    if (!status.ok() && !has_salt) return status;
    if (!status.ok())
      log_.Warn("/recording will refuse the recorded responses", {{"why", std::string(status.message())}});
  }
  return std::make_unique<PosixNode>(*std::move(node));
}

}  // namespace lockstep::server
