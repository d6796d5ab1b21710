#include "sim/rocks/simulated_threads.h"

#include <algorithm>
#include <stdexcept>

#include "runtime/memory/memory_files.h"

namespace lockstep::sim {
namespace {

// The simulator cannot observe when RocksDB signals a condition variable, so a waiting job polls at this interval.
constexpr int64_t kSignalPollMicros = 50'000;
// A wait that makes no progress for this long counts as a deadlock. The limit exceeds RocksDB's longest backoff and the
// slowest disk operation.
constexpr int64_t kBlockedMicrosMax = 10'000'000;

}  // namespace

// ---- Jobs.

void SimulatedThreads::Start(Pool pool, std::function<void()> work, const void* tag, std::function<void()> cancelled) {
  jobs_.push_back(
      {.id = ++last_id_, .pool = pool, .tag = tag, .work = std::move(work), .cancelled = std::move(cancelled)});
  if (pool == Pool::kNone) return Arm(jobs_.back(), 0);
  ArmFirst(pool);
}

int SimulatedThreads::Unschedule(Pool pool, const void* tag) {
  std::list<Job> removed;
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    const auto job = next++;
    if (job->pool == pool && job->tag == tag && job->fiber == nullptr) removed.splice(removed.end(), jobs_, job);
  }
  for (Job& job : removed) {
    Disarm(job);
    if (job.cancelled) job.cancelled();
  }
  ArmFirst(pool);
  return static_cast<int>(removed.size());
}

int64_t SimulatedThreads::DiskDelay() {
  return HasEnded() ? 0 : std::min(disk_.faults.DelayMicros(), kBlockedMicrosMax / 2);
}

void SimulatedThreads::Arm(Job& job, int64_t delay_micros) {
  Disarm(job);
  job.due = now_ + delay_micros;
  if (HasEnded()) return;
  job.task = disk_.scheduler.RunAfter(delay_micros, [weak = weak_from_this(), id = job.id] {
    if (const auto self = weak.lock()) self->RunTask(id);
  });
}

void SimulatedThreads::Disarm(Job& job) {
  if (job.task != 0 && !HasEnded()) disk_.scheduler.Cancel(job.task);
  job.task = 0;
  job.due.reset();
  job.wakes = Wakes::kNothing;
}

void SimulatedThreads::ArmFirst(Pool pool) {
  const auto first = std::ranges::find(jobs_, pool, &Job::pool);
  if (first != jobs_.end() && first->fiber == nullptr && !first->due.has_value()) Arm(*first, DiskDelay());
}

void SimulatedThreads::Wake(Wakes event) {
  for (Job& job : jobs_) {
    if (job.wakes == event) Arm(job, 0);
  }
}

void SimulatedThreads::RunTask(uint64_t id) {
  const auto job = std::ranges::find(jobs_, id, &Job::id);
  if (job == jobs_.end() || HasEnded()) return;
  job->task = 0;
  blocked_micros_ = 0;
  Run(*job);
}

void SimulatedThreads::Run(Job& job) {
  now_ = std::max(now_, job.due.value_or(now_));
  Disarm(job);
  if (job.fiber == nullptr) job.fiber = std::make_unique<Fiber>(std::move(job.work));
  running_ = &job;
  const bool has_returned = job.fiber->Resume();
  running_ = nullptr;
  if (!has_returned) return;
  const Pool pool = job.pool;
  jobs_.erase(std::ranges::find(jobs_, job.id, &Job::id));
  RecordProgress();
  ArmFirst(pool);
  Wake(Wakes::kEndOfAnyJob);
}

// ---- Waiting.

void SimulatedThreads::Suspend(int64_t micros, Wakes wakes) {
  Job& job = *running_;
  Arm(job, micros);
  job.wakes = wakes;
  job.fiber->Suspend();
}

void SimulatedThreads::RecordProgress() {
  blocked_micros_ = 0;
  is_disk_full_ = false;
}

void SimulatedThreads::BlockForeground(int64_t deadline) {
  if (blocked_micros_ > kBlockedMicrosMax) {
    if (!is_disk_full_ || HasEnded()) throw std::runtime_error("the storage engine is deadlocked");
    disk_.kill();
    has_ended_ = true;
    RecordProgress();
  }
  Job* first = nullptr;
  for (Job& job : jobs_) {
    if (job.due.has_value() && *job.due <= deadline && (first == nullptr || job.due < first->due)) first = &job;
  }
  const int64_t until = std::max(now_, first != nullptr ? first->due.value_or(deadline) : deadline);
  blocked_micros_ += until - std::exchange(now_, until);
  if (first != nullptr) Run(*first);
}

bool SimulatedThreads::WaitUntil(absl::FunctionRef<bool()> condition, int64_t timeout_micros) {
  const int64_t deadline = now_ + timeout_micros;
  while (!condition()) {
    if (now_ >= deadline) return false;
    if (running_ != nullptr) {
      Suspend(deadline - now_, Wakes::kNotification);
    } else {
      BlockForeground(deadline);
    }
  }
  if (running_ == nullptr) blocked_micros_ = 0;
  return true;
}

void SimulatedThreads::NotifyAll() { Wake(Wakes::kNotification); }

void SimulatedThreads::AwaitSignal() {
  if (running_ != nullptr) return Suspend(kSignalPollMicros, Wakes::kEndOfAnyJob);
  BlockForeground(now_ + kSignalPollMicros);
}

void SimulatedThreads::Sleep(int64_t micros) {
  // RocksDB delays a write in steps of about a millisecond.
  constexpr int64_t kDelayedWriteMicrosMax = 2000;
  if (running_ != nullptr && micros > kDelayedWriteMicrosMax) return Suspend(micros, Wakes::kNothing);
  now_ += micros;
}

void SimulatedThreads::AwaitDisk() {
  if (running_ == nullptr) return;
  RecordProgress();
  Suspend(DiskDelay(), Wakes::kNothing);
}

}  // namespace lockstep::sim
