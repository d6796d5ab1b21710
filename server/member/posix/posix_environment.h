// PosixEnvironment runs a member on Linux: on an event loop, real directories, TCP with TLS, and threads.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_POSIX_ENVIRONMENT_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_POSIX_ENVIRONMENT_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/descriptors/directory_handle.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/posix_entropy.h"
#include "server/member/environment.h"
#include "server/member/posix/recording_page.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class PosixEnvironment final : public MemberEnvironment {
 public:
  // `loop` and `log` must outlive this object. Exit() calls `halt`, which must not return. If `halt` is null, Exit()
  // ends the process.
  PosixEnvironment(runtime::EventLoop& loop, const LogLines& log, std::function<void()> halt = nullptr)
      : loop_(loop), log_(log), halt_(std::move(halt)), entropy_(loop.calls()) {}

  runtime::Clock& clock() override { return loop_; }
  runtime::Scheduler& scheduler() override { return loop_; }
  runtime::Entropy& entropy() override { return entropy_; }
  std::unique_ptr<Executor> MakeExecutor() override;
  void AddProcessMetrics(MetricsText& metrics) const override;
  std::unique_ptr<HostMonitor> MonitorHost(const Settings& settings) override;
  FileUsage file_usage() const override { return ReadFileUsage(); }
  [[noreturn]] void Exit() override;

  absl::StatusOr<std::unique_ptr<runtime::Files>> OpenDirectory(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockDirectory(const std::string& path) override;
  absl::Status MakePrivate(const std::string& path) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::StatusOr<bool> HasContent(const std::string& path) override;
  absl::Status RemoveTree(const std::string& path) override;
  void RemoveIfEmpty(const std::string& path) override;
  absl::StatusOr<std::string> ReadFile(const std::string& path) override;
  absl::StatusOr<FileInput> OpenInput(const std::string& path) override;
  absl::Status WriteFile(const std::string& directory, const std::string& name, std::string_view content) override;
  HttpResponse ServeRecordingPage(const std::string& directory, const HttpRequest& request) override;

  absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenEngine(kvsm::DiskOptions options) override;
  absl::Status RemoveEngine(const std::string& directory) override;

  absl::StatusOr<PeerNetwork> OpenPeerNetwork(const Settings& settings, SeldomLines& log) override;
  absl::StatusOr<ClientNetworks> OpenClientNetworks(const Settings& settings, SeldomLines& log,
                                                    ClientPortEvents events) override;
  absl::StatusOr<std::unique_ptr<RunningNode>> StartNode(const Settings& settings, const runtime::GroupOptions& options,
                                                         const NodeParts& parts) override;

 private:
  // Returns a path that leads into the locked data directory, even if that has been renamed.
  std::string Resolve(const std::string& path) const;

  runtime::EventLoop& loop_;
  const LogLines& log_;
  const std::function<void()> halt_;
  runtime::PosixEntropy entropy_;
  RecordingPage recording_page_;
  std::string recording_directory_;
  std::atomic<bool> is_recording_{false};  // It is set after `recording_directory_`, which any thread may then read.
  // These describe the outermost directory that is locked.
  std::string locked_name_;
  std::weak_ptr<const runtime::DirectoryHandle> locked_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_POSIX_ENVIRONMENT_H_
