// WorkerPool runs the jobs of many serial queues on a few shared threads.
//
// The jobs of one queue run in order and never overlap. Queues take turns, one job at a time. A thread whose job has
// been running for a long time no longer counts towards the pool's size, and a spare thread takes its place until that
// job returns. A job that hangs therefore delays only its own queue.
//
// All methods are thread-safe.
#ifndef LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_H_
#define LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/status/statusor.h"
#include "runtime/posix/worker_pool_options.h"

namespace lockstep::runtime {

class WorkerPool {
 public:
  using Job = std::function<void()>;

  // A Queue holds jobs that run one at a time. It has no thread, and an empty one takes about 100 bytes.
  class Queue {
   private:
    friend class WorkerPool;
    std::list<Job> jobs_;
    bool is_scheduled_ = false;  // This flag is set while the queue waits for a thread or has a job running.
  };

  struct Stats {
    size_t threads = 0;         // Counts all threads, including the spare ones.
    size_t blocked = 0;         // Counts the threads whose job is considered blocked.
    size_t waiting_queues = 0;  // Counts the queues that wait for a thread.
    uint64_t completed_jobs = 0;
  };

  // Starts the threads, and one more that detects blocked jobs.
  // Errors: InvalidArgument for the options; ResourceExhausted if the system refuses a thread.
  static absl::StatusOr<std::unique_ptr<WorkerPool>> Start(const WorkerPoolOptions& options);
  // The destructor calls Stop.
  ~WorkerPool();
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  // Appends `job` to `queue`, which may be used with only one pool. The job is destroyed before the next one starts.
  void Add(const std::shared_ptr<Queue>& queue, Job job);
  // Drops the jobs of `queue` that have not started. It does not wait for one that is running.
  void Clear(Queue& queue);
  // Waits for the running jobs. No other job starts afterwards. It must not be called from a job.
  void Stop();

  Stats stats() const;

 private:
  struct Thread {
    std::thread thread;
    bool is_busy = false;
    uint64_t job_began = 0;  // Holds the monitor thread's tick count (`ticks_`) when the current job began.
    bool is_blocked = false;
    bool has_ended = false;
  };

  explicit WorkerPool(const WorkerPoolOptions& options) : options_(options) {}
  // The next three methods require `mutex_` to be held.
  bool AddThread();
  void WakeThread();
  void ReplaceBlockedThreads();
  void Work(Thread& self);
  void Monitor();

  const WorkerPoolOptions options_;
  mutable std::mutex mutex_;  // Guards the members below, and all queues.
  std::condition_variable has_work_;
  std::condition_variable monitor_wakeup_;
  std::deque<std::shared_ptr<Queue>> ready_;
  std::list<Thread> threads_;
  size_t running_ = 0;  // Counts the threads that have not ended.
  size_t idle_ = 0;
  size_t blocked_ = 0;
  uint64_t ticks_ = 0;
  uint64_t completed_jobs_ = 0;
  bool is_waking_ = false;  // If true, an idle thread has been signalled but has not woken up yet.
  bool is_monitor_parked_ = false;
  bool is_stopping_ = false;
  std::thread monitor_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_H_
