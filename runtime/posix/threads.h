// These classes run tasks on background threads.
#ifndef LOCKSTEP_RUNTIME_POSIX_THREADS_H_
#define LOCKSTEP_RUNTIME_POSIX_THREADS_H_

#include <signal.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "runtime/posix/thread_primitives.h"

namespace lockstep::runtime::threading {

class Task {
 public:
  virtual ~Task() = default;
  virtual void Run() = 0;
};

// Runs tasks in order on a thread, which is started when the first task is posted. Unlike runtime::Worker, it drops no
// task, and a task may call Finish on its own TaskThread. Any thread may call any method.
class TaskThread {
 public:
  using Starter = std::function<absl::StatusOr<Thread>(std::function<void()> work)>;

  // `start` creates the thread, and thus chooses its signal mask.
  explicit TaskThread(Starter start = StartThread);
  ~TaskThread() { Finish(); }
  TaskThread(const TaskThread&) = delete;
  TaskThread& operator=(const TaskThread&) = delete;

  // Queues `task`. If the background thread has ended or cannot be started, the calling thread runs the task.
  void Post(std::shared_ptr<Task> task);
  void Post(std::function<void()> task);
  // Posts all of `tasks` with one wakeup, and clears the vector.
  void PostAll(std::vector<std::shared_ptr<Task>>& tasks);
  // Returns the number of tasks that have not finished.
  size_t backlog() const;
  // Waits for all tasks and ends the thread. If it is called from within a task, it returns without waiting.
  void Finish();
  // Works like Finish, but if it is called from within a task, it runs the remaining tasks before it returns.
  void Drain();
  // Makes the thread use `mask` while it runs tasks. Call it before the first Post.
  void SetSignalMask(const sigset_t& mask);
  // Returns true if the calling thread is the background thread.
  bool is_current() const;

 private:
  struct Queue;
  const std::shared_ptr<Queue> queue_;
};

// Runs tasks so that none waits for another: it starts one more thread whenever a task is queued and all of its threads
// are busy. Tasks that return quickly share threads. Any thread may call any method.
class TaskPool {
 public:
  TaskPool();
  ~TaskPool() { Finish(); }
  TaskPool(const TaskPool&) = delete;
  TaskPool& operator=(const TaskPool&) = delete;

  // Queues `task`. After Finish, or if the pool has no thread and cannot start one, the calling thread runs the task.
  void Post(std::function<void()> task);
  // Waits for all tasks, except the one that calls it, and ends the threads.
  void Finish();
  // Makes the threads use `mask` while they run tasks. Call it before the first Post.
  void SetSignalMask(const sigset_t& mask);

 private:
  struct Queue;
  const std::shared_ptr<Queue> queue_;
};

}  // namespace lockstep::runtime::threading

#endif  // LOCKSTEP_RUNTIME_POSIX_THREADS_H_
