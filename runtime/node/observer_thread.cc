#include "runtime/node/observer_thread.h"

#include <chrono>
#include <utility>

namespace lockstep::runtime {
namespace {

// If an observer's callback does not return, notifications queue up. Beyond kOptionalTasksMax queued notifications, log
// lines and connection events are dropped. At kTasksMax, the node's thread blocks.
constexpr size_t kOptionalTasksMax = 1024;
constexpr size_t kTasksMax = 65'536;

}  // namespace

ObserverThread::ObserverThread(NodeObserver* next, int64_t wait_micros)
    : ForwardingObserver(next), has_observer_(next != nullptr), wait_micros_(wait_micros), thread_([this] { Run(); }) {}

ObserverThread::~ObserverThread() { Join(); }

void ObserverThread::Join() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void ObserverThread::Run() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return is_ending_ || !tasks_.empty(); });
    if (tasks_.empty()) return;
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
    lock.lock();
    ++completed_;
    changed_.notify_all();
  }
}

void ObserverThread::PostOptional(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  if (tasks_.size() >= kOptionalTasksMax) return;
  tasks_.push_back(std::move(task));
  ++posted_;
  changed_.notify_all();
}

void ObserverThread::Deliver(std::function<void()> task, bool is_optional) {
  if (!has_observer_) return;
  std::unique_lock lock(mutex_);
  if (is_optional && tasks_.size() >= kOptionalTasksMax) return;
  changed_.wait(lock, [this] { return tasks_.size() < kTasksMax; });
  tasks_.push_back(std::move(task));
  const uint64_t number = ++posted_;
  changed_.notify_all();
  const bool is_done = completed_ >= overdue_ && changed_.wait_for(lock, std::chrono::microseconds(wait_micros_),
                                                                   [this, number] { return completed_ >= number; });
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

void ObserverThread::OnRemoved(const absl::Status& why) {
  Deliver([this, why] { ForwardingObserver::OnRemoved(why); });
}

void ObserverThread::OnDiverged(NodeId node, const absl::Status& why) {
  Deliver([this, node, why] { ForwardingObserver::OnDiverged(node, why); });
}

}  // namespace lockstep::runtime
