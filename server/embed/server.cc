#include "server/embed/server.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "server/embed/server_loop.h"
#include "server/member/posix/backup_path.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/restore.h"

namespace lockstep::kv {

using internal::ServerLoop;

Server::Server(std::shared_ptr<ServerLoop> loop) : loop_(std::move(loop)), client_(new Client(loop_->dispatcher())) {}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options) {
  auto loop = ServerLoop::Create(options);
  if (!loop.ok()) return loop.status();
  std::unique_ptr<Server> server(new Server(*loop));
  if (absl::Status status = (*loop)->StartOnOwnThread(); !status.ok()) return status;
  return server;
}

absl::Status Server::Run(const ServerOptions& options, int stop_fd) {
  const auto loop = ServerLoop::Create(options);
  return loop.ok() ? (*loop)->RunOnThisThread(stop_fd) : loop.status();
}

absl::Status Server::Restore(const std::string& backup_path, const ServerOptions& options,
                             const runtime::RestoreOptions& restore) {
  const auto settings = internal::MakeSettings(options);
  if (!settings.ok()) return settings.status();
  const auto level = runtime::ParseLogLevel(settings->log_level);
  if (!level.ok()) return level.status();
  // Refuse to import an etcd data directory. The import needs a temporary database, and a failure of that database
  // would terminate the application's process.
  if (std::error_code ignored; std::filesystem::is_directory(backup_path, ignored)) {
    return absl::InvalidArgumentError(backup_path +
                                      " is a directory; import etcd's directory with 'lockstepd restore'");
  }
  absl::Status status;
  auto thread = internal::StartThread([&] {
    const runtime::LogLines log(*level, options.log);
    runtime::EventLoop loop;
    runtime::PosixEnvironment env(loop, log);
    status = loop.status();
    if (status.ok()) status = runtime::RestoreBackup(env, backup_path, runtime::OpenBackup, *settings, log, restore);
  });
  if (!thread.ok()) return thread.status();
  thread->join();
  return status;
}

Server::~Server() {
  Stop();
  loop_->JoinThread();
  // Wait for the user's callbacks before the client is destroyed, because they may still use it.
  loop_->dispatcher()->FinishThreads();
}

absl::Status Server::WaitUntilReady(Timeout timeout) { return loop_->WaitUntilReady(timeout); }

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
