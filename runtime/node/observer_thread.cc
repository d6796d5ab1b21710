#include "runtime/node/observer_thread.h"

#include <chrono>
#include <mutex>
#include <utility>

namespace lockstep::runtime {
namespace {

// If an observer's callback does not return, notifications queue up. Beyond kOptionalTasksMax queued notifications, log
// lines and connection events are dropped. At kTasksMax, the node's thread blocks.
constexpr size_t kOptionalTasksMax = 1024;
constexpr size_t kTasksMax = 65'536;

}  // namespace

struct ObserverThread::Progress {
  void Run(const std::function<void()>& task) {
    std::unique_lock lock(mutex);
    if (is_muted) return;
    running_on = threading::CurrentThreadId();
    lock.unlock();
    task();
    lock.lock();
    running_on = 0;
    ++completed;
    changed.NotifyAll();
  }

  std::mutex mutex;  // The mutex guards all other fields.
  threading::Condition changed;
  uint64_t posted = 0;
  uint64_t completed = 0;
  threading::ThreadId running_on = 0;
  bool is_muted = false;
};

ObserverThread::ObserverThread(NodeObserver* next, int64_t wait_micros)
    : ForwardingObserver(next),
      has_observer_(next != nullptr),
      wait_micros_(wait_micros),
      progress_(std::make_shared<Progress>()) {}

ObserverThread::~ObserverThread() { Join(); }

void ObserverThread::Join() {
  MuteIfCurrent();
  thread_.Finish();
}

void ObserverThread::MuteIfCurrent() {
  const std::lock_guard lock(progress_->mutex);
  if (progress_->running_on != threading::CurrentThreadId()) return;
  progress_->is_muted = true;
  progress_->changed.NotifyAll();
}

LogFunction ObserverThread::WrapLog(LogFunction log) {
  if (log == nullptr) return nullptr;
  return
      [this, log = std::make_shared<const LogFunction>(std::move(log))](LogSeverity severity, const std::string& line) {
        PostOptional([log, severity, line] { (*log)(severity, line); });
      };
}

uint64_t ObserverThread::Post(std::function<void()> task, bool is_optional) {
  Progress& progress = *progress_;
  std::unique_lock lock(progress.mutex);
  if (is_optional && progress.posted - progress.completed >= kOptionalTasksMax) return 0;
  progress.changed.Wait(lock, [&] { return progress.is_muted || progress.posted - progress.completed < kTasksMax; });
  if (progress.is_muted) return 0;
  const uint64_t number = ++progress.posted;
  lock.unlock();
  thread_.Post([shared = progress_, task = std::move(task)] { shared->Run(task); });
  return number;
}

void ObserverThread::PostOptional(std::function<void()> task) { Post(std::move(task), /*is_optional=*/true); }

void ObserverThread::Deliver(std::function<void()> task, bool is_optional) {
  const uint64_t number = has_observer_ ? Post(std::move(task), is_optional) : 0;
  if (number == 0) return;
  Progress& progress = *progress_;
  std::unique_lock lock(progress.mutex);
  const auto has_ended = [&] { return progress.is_muted || progress.completed >= number; };
  const bool is_done = progress.completed >= overdue_ &&
                       progress.changed.WaitFor(lock, std::chrono::microseconds(wait_micros_), has_ended);
  if (!is_done) overdue_ = number;
}

void ObserverThread::OnRoleChanged(const effect::RoleChanged& changed) {
  Deliver([this, changed] { ForwardingObserver::OnRoleChanged(changed); });
}

void ObserverThread::OnConfigurationChanged(const ConfigurationEntry& configuration) {
  Deliver([this, configuration] { ForwardingObserver::OnConfigurationChanged(configuration); });
}

void ObserverThread::OnLeading(Term term) {
  Deliver([this, term] { ForwardingObserver::OnLeading(term); });
}

void ObserverThread::OnSteppingDown(Term term) {
  Deliver([this, term] { ForwardingObserver::OnSteppingDown(term); });
}

void ObserverThread::OnStorage(const absl::Status& status) {
  Deliver([this, status] { ForwardingObserver::OnStorage(status); });
}

void ObserverThread::OnSlowingFor(NodeId member) {
  Deliver([this, member] { ForwardingObserver::OnSlowingFor(member); });
}

void ObserverThread::OnMachineStalled(const absl::Status& status) {
  Deliver([this, status] { ForwardingObserver::OnMachineStalled(status); });
}

void ObserverThread::OnStopped(const absl::Status& why) {
  Deliver([this, why] { ForwardingObserver::OnStopped(why); });
}

void ObserverThread::OnConnected(NodeId peer, Channel channel) {
  Deliver([this, peer, channel] { ForwardingObserver::OnConnected(peer, channel); }, /*is_optional=*/true);
}

void ObserverThread::OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) {
  Deliver([this, peer, channel, why, was_up] { ForwardingObserver::OnDisconnected(peer, channel, why, was_up); },
          /*is_optional=*/true);
}

void ObserverThread::OnTrouble(const std::string& whom, const absl::Status& why) {
  Deliver([this, whom, why] { ForwardingObserver::OnTrouble(whom, why); }, /*is_optional=*/true);
}

void ObserverThread::OnFounding(const absl::Status& status) {
  Deliver([this, status] { ForwardingObserver::OnFounding(status); });
}

void ObserverThread::OnTornWrite(const std::string& message) {
  Deliver([this, message] { ForwardingObserver::OnTornWrite(message); });
}

void ObserverThread::OnRemoved(const absl::Status& why) {
  Deliver([this, why] { ForwardingObserver::OnRemoved(why); });
}

void ObserverThread::OnDiverged(NodeId node, const absl::Status& why) {
  Deliver([this, node, why] { ForwardingObserver::OnDiverged(node, why); });
}

}  // namespace lockstep::runtime
