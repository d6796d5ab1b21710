// ServerLoop runs a MemberServer and its in-process client on one event loop, and reports their state to other threads.
#ifndef LOCKSTEP_SERVER_EMBED_SERVER_LOOP_H_
#define LOCKSTEP_SERVER_EMBED_SERVER_LOOP_H_

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/embed/dispatcher.h"
#include "server/embed/server_options.h"
#include "server/member/member_server.h"

namespace lockstep::kv::internal {

class ServerLoop : public std::enable_shared_from_this<ServerLoop> {
 public:
  struct Urls {
    std::string client;
    std::string metrics;
    std::string zookeeper;
    std::string secure_zookeeper;
  };

  static absl::StatusOr<std::shared_ptr<ServerLoop>> Create(const ServerOptions& options);

  // Call either StartOnOwnThread or RunOnThisThread, and only once. They implement Server::Start and Server::Run.
  // server.h documents the behaviour of these and the following methods.
  absl::Status StartOnOwnThread();
  absl::Status RunOnThisThread(int stop_fd);

  absl::Status WaitUntilReady(Timeout timeout);
  Urls urls() const;
  uint64_t member_id() const { return member_id_; }
  Future<std::string> Metrics(Timeout timeout);
  void RequestStop();
  absl::Status Wait();
  // Requires: a stop has been requested.
  void JoinThread();

  const std::shared_ptr<Dispatcher>& dispatcher() const { return dispatcher_; }

 private:
  ServerLoop(const ServerOptions& options, server::Settings settings, server::LogLevel level);

  // The following methods run on the event loop's thread. `stop_fd` is a file descriptor that becomes readable to
  // request a stop. Server::Run supplies one; with Server::Start there is none, and it is negative.
  absl::Status Serve(int stop_fd);
  void WatchForStop(int stop_fd);
  void OnStarted(const absl::Status& status);
  void AwaitRoom(int polls);
  void OnCaughtUp();
  void OnAuthEnabled();
  void OnReady();
  void OnFailure(const absl::Status& why);
  void BeginStop();
  // Returns the status with which calls fail once the loop has ended.
  absl::Status Refusal() const;

  // Stops the member after a failure of the disk engine, whose failure callback must not return. It stops the loop,
  // and unwinds the calling thread's task with an exception. Any of the server's threads may call this.
  [[noreturn]] void Halt();
  void MarkStarted(Urls urls);
  void MarkEnded(const absl::Status& result);
  // Stops the member before `exit` cleans up its libraries. The program learns of that only once it stops the member
  // too. Otherwise `main` would return from Wait, and replace the exit status.
  void StopForExit();
  void Notify(const std::function<void()>& callback);

  const ServerOptions options_;
  const server::Settings settings_;
  std::atomic<bool> is_halted_ = false;
  std::atomic<uint64_t> member_id_ = 0;
  const server::LogLines log_;
  const std::shared_ptr<Dispatcher> dispatcher_;
  threading::Thread thread_;
  threading::RecursiveMutex join_mutex_;  // Both ~Server and the exit of the process may join the thread.
  bool has_own_thread_ = false;

  // Apart from Halt, only the loop's thread uses the following fields, and only while Serve runs.
  Loop* loop_ = nullptr;
  server::MemberServer* member_ = nullptr;
  ClientCore* core_ = nullptr;
  bool is_stopping_ = false;
  bool has_enabled_auth_ = false;
  absl::Status failure_;

  mutable std::mutex mutex_;  // The mutex guards the remaining fields.
  threading::Condition changed_;
  bool is_started_ = false;
  bool is_ready_ = false;
  bool is_ending_ = false;
  bool is_stop_requested_ = false;
  bool is_exiting_ = false;
  std::optional<absl::Status> withheld_result_;
  std::optional<absl::Status> result_;
  Urls urls_;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_SERVER_LOOP_H_
