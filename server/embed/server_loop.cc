#include "server/embed/server_loop.h"

#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "kvsm/cluster_version.h"
#include "runtime/machine/exceptions.h"
#include "runtime/posix/worker.h"
#include "runtime/remedy.h"
#include "server/embed/exit_hook.h"
#include "server/embed/loader.h"
#include "server/embed/server.h"
#include "server/etcd/service/options.h"
#include "server/kv/local_client.h"
#include "server/kv/operations.h"
#include "server/member/daemon.h"
#include "server/member/posix/posix_environment.h"

namespace lockstep::kv::internal {
namespace {

constexpr int64_t kRoomPollMicros = 10'000;
constexpr int kRoomPolls = 100;

absl::Status ServerStopped() { return absl::CancelledError("the server has been stopped"); }

// This exception unwinds the thread on which the disk engine has failed.
struct EngineFailure : runtime::HostException, runtime::Worker::Halt {};

// Returns false in a forked child of a process that has used the disk engine. RocksDB would wait there forever for its
// background threads, which it starts only once.
bool ClaimDiskEngine() {
  static const pid_t first_user = getpid();
  return first_user == getpid();
}

// Returns `address` with its port replaced by that of `bound`, the listener's actual address. The host stays as it was
// configured, because a TLS certificate may be valid only for that name.
std::string WithBoundPort(const std::string& address, const std::string& bound) {
  return bound.empty() ? "" : address.substr(0, address.rfind(':')) + bound.substr(bound.rfind(':'));
}

std::string BoundUrl(const server::Daemon& daemon, const std::vector<server::Url>& urls) {
  if (urls.empty()) return "";
  const server::Url& url = urls.front();
  if (!url.address.ends_with(":0")) return server::FormatUrl(url);
  return server::FormatUrl(
      {url.is_secure, WithBoundPort(url.address, daemon.client_servers().BoundAddress(url.address))});
}

// Logs why the member ends. A refusal of its files points to the command that finds the way out.
void LogFailure(const server::LogLines& log, const char* what, const absl::Status& why, const std::string& data_dir) {
  std::vector<server::LogLines::Field> fields = {{"why", std::string(why.message())}};
  const runtime::Remedy::Action remedy = runtime::RemedyOf(why).action;
  const bool is_about_files = absl::IsDataLoss(why) || absl::IsFailedPrecondition(why);
  if (is_about_files && remedy != runtime::Remedy::Action::kChangeRequest) {
    fields.emplace_back("next", "run 'lockstepd inspect' on " + data_dir +
                                    " and the other members' directories: it says "
                                    "whether to replace this member, or where to use --force-new-cluster");
  }
  fields.emplace_back("remedy", ToString(remedy));
  log.Write(server::LogLevel::kError, what, fields);
}

}  // namespace

absl::StatusOr<std::shared_ptr<ServerLoop>> ServerLoop::Create(const ServerOptions& options) {
  auto settings = MakeSettings(options);
  if (!settings.ok()) return settings.status();
  if (settings->keeps_on_disk && Simulator::Current() == nullptr && !ClaimDiskEngine()) {
    return absl::FailedPreconditionError(
        "ServerOptions::storage_engine: this process was forked from one that has used the disk engine, whose threads "
        "it lacks; fork before the first Server::Start, or call exec");
  }
  if (settings->keeps_on_disk && Simulator::Current() == nullptr && IsInsideDlopen()) {
    return absl::FailedPreconditionError(
        "ServerOptions::storage_engine: the disk engine's threads would wait forever for the lock that dlopen holds; "
        "start the server from a function that is called after the library has been loaded");
  }
  const auto level = server::ParseLogLevel(settings->log_level);
  if (!level.ok()) return absl::InvalidArgumentError("ServerOptions::log_level: it must be debug, info, warn or error");
  return std::shared_ptr<ServerLoop>(new ServerLoop(options, *std::move(settings), *level));
}

ServerLoop::ServerLoop(const ServerOptions& options, server::Settings settings, server::LogLevel level)
    : options_(options),
      settings_(std::move(settings)),
      log_(level, options.log),
      dispatcher_(std::make_shared<Dispatcher>(options.default_timeout)) {}

absl::Status ServerLoop::StartOnOwnThread() {
  has_own_thread_ = true;
  auto thread = threading::StartThread([self = shared_from_this()] { self->MarkEnded(self->Serve(-1)); });
  if (thread.ok()) {
    thread_ = *std::move(thread);
  } else {
    MarkEnded(thread.status());
  }
  std::unique_lock lock(mutex_);
  changed_.Wait(lock, [this] { return is_started_ || result_.has_value(); });
  return is_started_ ? absl::OkStatus() : *result_;
}

absl::Status ServerLoop::RunOnThisThread(int stop_fd) {
  if (stop_fd < 0) return absl::InvalidArgumentError("Server::Run needs a file descriptor that tells it to stop");
  MarkEnded(Serve(stop_fd));
  return Wait();
}

// ---- Methods for the loop's thread.

absl::Status ServerLoop::Serve(int stop_fd) {
  const auto created = Loop::Create();
  if (!created.ok()) {
    LogFailure(log_, "this member cannot start", created.status(), settings_.data_dir);
    return created.status();
  }
  Loop& loop = **created;
  loop_ = &loop;
  std::optional<server::PosixEnvironment> posix;
  server::MemberEnvironment& env =
      loop.real() == nullptr
          ? Simulator::Current()->PrepareMember()
          : posix.emplace(*loop.real(), log_, has_own_thread_ ? [this] { Halt(); } : std::function<void()>());
  server::Settings settings = settings_;
  if (options_.enable_auth) settings.awaits_auth = [this] { return !has_enabled_auth_; };
  auto member = std::make_unique<server::MemberServer>(
      env, std::move(settings), log_,
      server::MemberServer::Callbacks{.started = [this](const absl::Status& status) { OnStarted(status); },
                                      .ready = [this] { AwaitRoom(kRoomPolls); },
                                      .stopped = [this](const absl::Status& why) { OnFailure(why); }});
  std::unique_ptr<ClientCore> core = MakeLocalClient(env, *member, options_.credentials);
  member_ = member.get();
  core_ = core.get();
  dispatcher_->Attach(loop, *core);
  if (stop_fd >= 0) WatchForStop(stop_fd);
  try {
    member->Start();
    if (member->awaits_restored_members()) MarkStarted({});
    loop.Run();
  } catch (const EngineFailure&) {
    // Halt has recorded the failure. The member is destroyed below, without running another task.
  }

  is_stopping_ = true;
  if (stop_fd >= 0) loop.real()->Unwatch(stop_fd);
  dispatcher_->Detach(Refusal());
  core.reset();
  const bool has_started = member->daemon() != nullptr;
  member.reset();
  if (has_started || failure_.ok()) log_.Info(has_started ? "stopped" : "stopped during startup");
  return is_halted_ ? Refusal() : failure_;
}

absl::Status ServerLoop::Refusal() const {
  if (is_halted_) {
    return absl::DataLossError(settings_.data_dir +
                               ": the member cannot read or write its files; the log has the reason");
  }
  return failure_.ok() ? ServerStopped()
                       : absl::UnavailableError("the server has stopped: " + std::string(failure_.message()));
}

void ServerLoop::WatchForStop(int stop_fd) {
  loop_->real()->Watch(stop_fd, EPOLLIN, [this, stop_fd](uint32_t) {
    signalfd_siginfo request{};  // This buffer is also large enough for a read from an eventfd or a pipe.
    const ssize_t bytes = read(stop_fd, &request, sizeof request);
    if (bytes < 0) return;
    if (bytes == 0)
      loop_->real()->Unwatch(stop_fd);  // A closed pipe stays readable, but counts as only one stop request.
    is_stopping_&& bytes > 0 ? loop_->Stop() : BeginStop();
  });
}

void ServerLoop::OnStarted(const absl::Status& status) {
  if (!status.ok()) {
    LogFailure(log_, "this member cannot start", status, settings_.data_dir);
    failure_ = status;
    return loop_->Stop();
  }
  // Reset the event loop's latency statistics to exclude startup, which is slow but delays no client or heartbeat.
  if (loop_->real() != nullptr) loop_->real()->ResetTurns();
  const server::Daemon& daemon = *member_->daemon();
  const server::ClientServers& servers = daemon.client_servers();
  member_id_ = server::MemberOf(daemon.record().self);
  if (has_own_thread_ && loop_->real() != nullptr) {
    const auto stop = [this] { StopForExit(); };
    if (settings_.keeps_on_disk) StopAtExit(Library::kRocksDb, weak_from_this(), stop);
    if (settings_.client_tls.is_set() || settings_.peer_tls.is_set() || settings_.auth_token.starts_with("jwt")) {
      StopAtExit(Library::kOpenSsl, weak_from_this(), stop);
    }
  }
  MarkStarted(
      {.client = BoundUrl(daemon, settings_.listen_clients),
       .metrics = BoundUrl(daemon, settings_.listen_metrics),
       .zookeeper = WithBoundPort(settings_.zookeeper.address, servers.zookeeper_address()),
       .secure_zookeeper = WithBoundPort(settings_.zookeeper.secure_address, servers.secure_zookeeper_address())});
}

// A member that restarts with a larger quota is about to disarm the alarm. The wait is bounded, because a leader that
// is a lockstepd leaves that to the operator.
void ServerLoop::AwaitRoom(int polls) {
  const kvsm::Machine& keys = *member_->daemon()->machine().state();
  const bool heals =
      settings_.manages_quota && keys.HasAlarm(etcdserverpb::NOSPACE) && keys.bytes() < settings_.quota_bytes;
  if (!heals || polls == 0) return OnCaughtUp();
  core_->caller.RunLater(kRoomPollMicros, [this, polls] {
    if (!is_stopping_) AwaitRoom(polls - 1);
  });
}

void ServerLoop::OnCaughtUp() {
  if (!options_.enable_auth) return OnReady();
  // A joining member skips EnableAuth: it starts as a learner, which serves no auth calls.
  if (settings_.joins) return OnAuthEnabled();
  const bool lacks_version = member_->daemon()->machine().state()->cluster_version() < kvsm::kClusterVersionAuth;
  EnableAuth(core_->caller, options_.credentials.password, kNever, [=, this](const Result<Empty>& enabled) {
    if (is_stopping_ || is_halted_) return;
    if (enabled.ok()) return OnAuthEnabled();
    // The cluster version rises only once every founder is running. Each attempt waits for two election timeouts.
    if (lacks_version && absl::IsFailedPrecondition(enabled.status())) {
      log_.Warn("authentication is not enabled yet", {{"why", std::string(enabled.status().message())}});
      return core_->caller.RunLater(server::PollMicros(settings_.election_timeout_micros), [this] {
        if (!is_stopping_ && !is_halted_) OnCaughtUp();
      });
    }
    OnFailure({enabled.status().code(), "cannot enable authentication: " + std::string(enabled.status().message())});
  });
}

void ServerLoop::OnAuthEnabled() {
  has_enabled_auth_ = member_->daemon()->machine().state()->auth().enabled();
  if (has_enabled_auth_) return OnReady();
  if (settings_.joins) {
    return OnFailure(absl::FailedPreconditionError(
        "ServerOptions::enable_auth: this member has joined a cluster whose authentication is off; enable it on "
        "another member, or clear this option"));
  }
  // The leader may have answered before this member has applied the command.
  core_->caller.RunLater(kRoomPollMicros, [this] {
    if (!is_stopping_ && !is_halted_) OnCaughtUp();
  });
}

void ServerLoop::OnReady() {
  {
    const std::lock_guard lock(mutex_);
    is_ready_ = true;
  }
  changed_.NotifyAll();
  Notify(options_.on_ready);
}

void ServerLoop::OnFailure(const absl::Status& why) {
  LogFailure(log_, "this member is stopping", why, settings_.data_dir);
  failure_ = why;
  loop_->Stop();
}

void ServerLoop::BeginStop() {
  if (std::exchange(is_stopping_, true)) return;
  if (member_->daemon() == nullptr) return loop_->Stop();
  Notify(options_.on_stopping);
  core_->caller.Shutdown(ServerStopped(), [this] { member_->Shutdown([this] { loop_->Stop(); }); });
}

// ---- Methods that any thread may call.

void ServerLoop::Halt() {
  is_halted_ = true;
  loop_->Stop();
  throw EngineFailure();
}

void ServerLoop::MarkStarted(Urls urls) {
  {
    const std::lock_guard lock(mutex_);
    is_started_ = true;
    urls_ = std::move(urls);
  }
  changed_.NotifyAll();
}

void ServerLoop::MarkEnded(const absl::Status& result) {
  std::unique_lock lock(mutex_);
  if (is_exiting_ && !is_stop_requested_) {
    withheld_result_ = result;
    return;
  }
  if (std::exchange(is_ending_, true)) return;
  const bool notifies = is_started_ && options_.on_stopped != nullptr;
  lock.unlock();
  // Queue the on_stopped callback before waking the threads in Wait, so that ~Server waits for the callback.
  if (notifies) Notify([callback = options_.on_stopped, result] { callback(result); });
  lock.lock();
  result_ = result;
  changed_.NotifyAll();
}

void ServerLoop::Notify(const std::function<void()>& callback) {
  if (callback == nullptr) return;
  has_own_thread_ ? dispatcher_->callback_thread().Post(callback) : callback();
}

absl::Status ServerLoop::WaitUntilReady(Timeout timeout) {
  const std::chrono::milliseconds limit = timeout.value_or(options_.default_timeout);
  std::unique_lock lock(mutex_);
  const bool was_ready = is_ready_;
  changed_.WaitFor(lock, limit, [this] { return is_ready_ || result_.has_value(); });
  if (result_.has_value()) return result_->ok() ? ServerStopped() : *result_;
  if (!is_ready_) {
    return absl::DeadlineExceededError(
        "the member has not caught up with a leader; is a majority of its cluster running?");
  }
  if (!was_ready) return absl::OkStatus();
  lock.unlock();
  const auto confirm = [this](ClientCore& core, int64_t deadline, Done<Empty> done) {
    AwaitMajority(core.caller, *member_, deadline, std::move(done));
  };
  const CallTraits traits{.label = Label("WaitUntilReady"), .is_exempt = true};
  const std::chrono::milliseconds shortest(server::PollMicros(settings_.election_timeout_micros) / 1000);
  absl::Status status = dispatcher_->Call<Empty>(std::max(limit, shortest), traits, confirm).Get().status();
  // Unavailable means that the member is stopping by itself, and Wait has the reason.
  return absl::IsUnavailable(status) ? Wait() : status;
}

ServerLoop::Urls ServerLoop::urls() const {
  const std::lock_guard lock(mutex_);
  return urls_;
}

Future<std::string> ServerLoop::Metrics(Timeout timeout) {
  return dispatcher_->Call<std::string>(
      timeout, {0, Label("Metrics")}, [this](ClientCore&, int64_t, const Done<std::string>& done) {
        if (member_->daemon() == nullptr)
          return done(Failure{absl::UnavailableError("the server has not started yet")});
        done(member_->daemon()->WriteMetrics());
      });
}

void ServerLoop::RequestStop() {
  dispatcher_->Post([this](ClientCore&) { BeginStop(); });
  std::unique_lock lock(mutex_);
  is_stop_requested_ = true;
  const std::optional<absl::Status> result = withheld_result_;
  lock.unlock();
  if (result.has_value()) MarkEnded(*result);
}

void ServerLoop::StopForExit() {
  {
    const std::lock_guard lock(mutex_);
    is_exiting_ = true;
  }
  dispatcher_->Post([this](ClientCore&) { BeginStop(); });
  JoinThread();
}

absl::Status ServerLoop::Wait() {
  std::unique_lock lock(mutex_);
  changed_.Wait(lock, [this] { return result_.has_value(); });
  return *result_;
}

void ServerLoop::JoinThread() {
  const std::lock_guard lock(join_mutex_);
  thread_.Join();
}

}  // namespace lockstep::kv::internal

namespace lockstep::kv {

// This method is defined here, so that lockstepd needs none of the others.
absl::Status Server::Run(const ServerOptions& options, int stop_fd) {
  if (internal::Simulator::Current() != nullptr)
    return absl::UnimplementedError("the simulator has no file descriptors; use Server::Start");
  const auto loop = internal::ServerLoop::Create(options);
  return loop.ok() ? (*loop)->RunOnThisThread(stop_fd) : loop.status();
}

}  // namespace lockstep::kv
