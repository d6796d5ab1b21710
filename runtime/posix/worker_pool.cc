#include "runtime/posix/worker_pool.h"

#include <chrono>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {

absl::StatusOr<std::unique_ptr<WorkerPool>> WorkerPool::Start(const WorkerPoolOptions& options) {
  constexpr size_t kThreadsMax = 4096;
  constexpr int64_t kBlockedMicrosMax = 3'600'000'000;
  if (options.threads == 0 || options.threads > kThreadsMax || options.spare_threads_max > kThreadsMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "worker pool: `threads` must be at least 1, and it and `spare_threads_max` at most ", kThreadsMax));
  }
  if (options.blocked_micros <= 0 || options.blocked_micros > kBlockedMicrosMax) {
    return absl::InvalidArgumentError("worker pool: `blocked_micros` must be positive and at most an hour");
  }
  std::unique_ptr<WorkerPool> pool(new WorkerPool(options));
  const absl::Status refused = absl::ResourceExhaustedError(absl::StrCat(
      "cannot start ", options.threads + 1, " threads for background work: raise the process's limit (ulimit -u)"));
  {
    const std::lock_guard lock(pool->mutex_);
    while (pool->running_ < options.threads) {
      if (!pool->AddThread()) return refused;
    }
  }
  try {
    pool->monitor_ = std::thread([self = pool.get()] { self->Monitor(); });
  } catch (const std::system_error&) {
    return refused;
  }
  return pool;
}

WorkerPool::~WorkerPool() { Stop(); }

void WorkerPool::Stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_stopping_, true)) return;
  }
  has_work_.notify_all();
  monitor_wakeup_.notify_one();
  if (monitor_.joinable()) monitor_.join();
  // No lock is needed: only the monitor thread changes `threads_`, and it has exited.
  for (Thread& each : threads_) each.thread.join();
}

void WorkerPool::Add(const std::shared_ptr<Queue>& queue, Job job) {
  std::list<Job> node;
  node.push_back(std::move(job));
  const std::lock_guard lock(mutex_);
  if (is_stopping_) return;
  queue->jobs_.splice(queue->jobs_.end(), node);
  if (std::exchange(queue->is_scheduled_, true)) return;
  ready_.push_back(queue);
  WakeThread();
  if (std::exchange(is_monitor_parked_, false)) monitor_wakeup_.notify_one();
}

void WorkerPool::Clear(Queue& queue) {
  std::list<Job> dropped;  // The jobs are destroyed without the lock, because their destructors may add jobs.
  const std::lock_guard lock(mutex_);
  dropped.swap(queue.jobs_);
}

WorkerPool::Stats WorkerPool::stats() const {
  const std::lock_guard lock(mutex_);
  return {.threads = running_, .blocked = blocked_, .waiting_queues = ready_.size(), .completed_jobs = completed_jobs_};
}

bool WorkerPool::AddThread() {
  Thread& added = threads_.emplace_back();
  try {
    added.thread = std::thread([this, &added] { Work(added); });
  } catch (const std::system_error&) {
    threads_.pop_back();
    return false;
  }
  ++running_;
  return true;
}

// Wakes at most one idle thread. That thread wakes the next if work remains, so a burst of short jobs does not
// wake all threads.
void WorkerPool::WakeThread() {
  if (idle_ == 0 || std::exchange(is_waking_, true)) return;
  has_work_.notify_one();
}

void WorkerPool::Work(Thread& self) {
  std::unique_lock lock(mutex_);
  while (!is_stopping_ && running_ - blocked_ <= options_.threads) {
    if (ready_.empty()) {
      ++idle_;
      has_work_.wait(lock);
      --idle_;
      is_waking_ = false;
      continue;
    }
    std::shared_ptr<Queue> queue = std::move(ready_.front());
    ready_.pop_front();
    if (!ready_.empty()) WakeThread();
    if (!queue->jobs_.empty()) {
      std::list<Job> job;
      job.splice(job.end(), queue->jobs_, queue->jobs_.begin());
      self.is_busy = true;
      self.job_began = ticks_;
      lock.unlock();
      job.front()();
      job.clear();
      lock.lock();
      self.is_busy = false;
      if (std::exchange(self.is_blocked, false)) --blocked_;
      ++completed_jobs_;
    }
    queue->is_scheduled_ = !queue->jobs_.empty();
    if (queue->is_scheduled_) ready_.push_back(std::move(queue));
  }
  --running_;
  self.has_ended = true;
  if (!ready_.empty()) WakeThread();
}

void WorkerPool::ReplaceBlockedThreads() {
  for (Thread& each : threads_) {
    if (each.is_busy && ticks_ - each.job_began >= 2 && !std::exchange(each.is_blocked, true)) ++blocked_;
  }
  // If the system cannot create a thread, the monitor thread tries again on its next tick.
  while (!ready_.empty() && idle_ == 0 && running_ - blocked_ < options_.threads &&
         running_ < options_.threads + options_.spare_threads_max && AddThread()) {
  }
}

void WorkerPool::Monitor() {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    const uint64_t completed_before = completed_jobs_;
    monitor_wakeup_.wait_for(lock, std::chrono::microseconds(options_.blocked_micros), [this] { return is_stopping_; });
    if (is_stopping_) return;
    ++ticks_;
    // A thread sets `has_ended` under the lock and never takes the lock again, so these joins are brief.
    std::erase_if(threads_, [](Thread& each) {
      if (each.has_ended) each.thread.join();
      return each.has_ended;
    });
    ReplaceBlockedThreads();
    is_monitor_parked_ = completed_jobs_ == completed_before && ready_.empty() && idle_ == running_;
    monitor_wakeup_.wait(lock, [this] { return is_stopping_ || !is_monitor_parked_; });
  }
}

}  // namespace lockstep::runtime
