#include "server/embed/server.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "runtime/posix/absolute_path.h"
#include "server/embed/server_loop.h"
#include "server/embed/server_options.h"
#include "server/member/posix/backup_path.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/restore/restore.h"

namespace lockstep::kv {

using internal::ServerLoop;

namespace {

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenSimulatedBackup(const std::string& path,
                                                                             bool skip_hash_check,
                                                                             const server::RestoreContext& context) {
  const auto& backups = internal::Simulator::Current()->backups();
  const auto backup = backups.find(runtime::paths::AbsolutePath(path));
  if (backup == backups.end())
    return absl::NotFoundError(path + ": no process of this simulated run has written such a backup");
  return server::ReadBackup(path, server::FileInput::Of(backup->second), skip_hash_check, context);
}

}  // namespace

Server::Server(std::shared_ptr<ServerLoop> loop) : loop_(std::move(loop)), client_(new Client(loop_->dispatcher())) {}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options) {
  auto loop = ServerLoop::Create(options);
  if (!loop.ok()) return loop.status();
  std::unique_ptr<Server> server(new Server(*loop));
  if (absl::Status status = (*loop)->StartOnOwnThread(); !status.ok()) return status;
  return server;
}

absl::Status Server::Restore(const std::string& backup_path, const ServerOptions& options,
                             const server::RestoreOptions& restore) {
  internal::Simulator* const simulator = internal::Simulator::Current();
  const auto settings = internal::MakeSettings(options);
  if (!settings.ok()) return settings.status();
  const auto level = server::ParseLogLevel(settings->log_level);
  if (!level.ok()) return level.status();
  // Refuse to import an etcd data directory. The import needs a temporary database, and a failure of that database
  // would terminate the application's process.
  if (std::error_code ignored; simulator == nullptr && std::filesystem::is_directory(backup_path, ignored)) {
    return absl::InvalidArgumentError(backup_path +
                                      " is a directory; import etcd's directory with 'lockstepd restore'");
  }
  absl::Status status;
  auto thread = runtime::threading::StartThread([&] {
    const server::LogLines log(*level, options.log);
    const auto loop = internal::Loop::Create();
    status = loop.status();
    if (!status.ok()) return;
    std::optional<server::PosixEnvironment> posix;
    server::MemberEnvironment& env =
        simulator != nullptr ? simulator->PrepareMember() : posix.emplace(*(*loop)->real(), log);
    const auto open = simulator != nullptr ? OpenSimulatedBackup : server::OpenBackup;
    status = server::RestoreBackup(env, backup_path, open, *settings, log, restore);
  });
  if (!thread.ok()) return thread.status();
  thread->Join();
  return status;
}

Server::~Server() {
  Stop();
  loop_->JoinThread();
  // Wait for the user's callbacks before the client is destroyed, because they may still use it.
  loop_->dispatcher()->FinishThreads();
}

absl::Status Server::WaitUntilReady(Timeout timeout) { return loop_->WaitUntilReady(timeout); }

uint64_t Server::member_id() const { return loop_->member_id(); }

std::string Server::client_url() const { return loop_->urls().client; }

std::string Server::metrics_url() const { return loop_->urls().metrics; }

std::string Server::zookeeper_address() const { return loop_->urls().zookeeper; }

std::string Server::secure_zookeeper_address() const { return loop_->urls().secure_zookeeper; }

Result<std::string> Server::Metrics(Timeout timeout) { return loop_->Metrics(timeout).Get(); }

void Server::Stop() {
  loop_->RequestStop();
  loop_->Wait().IgnoreError();
}

absl::Status Server::Wait() { return loop_->Wait(); }

}  // namespace lockstep::kv
