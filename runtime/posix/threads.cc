#include "runtime/posix/threads.h"

#include <atomic>
#include <deque>
#include <iterator>
#include <mutex>
#include <utility>

namespace lockstep::runtime::threading {
namespace {

class FunctionTask final : public Task {
 public:
  explicit FunctionTask(std::function<void()> function) : function_(std::move(function)) {}
  void Run() override { function_(); }

 private:
  const std::function<void()> function_;
};

}  // namespace

struct TaskThread::Queue {
  void Work() {
    std::vector<std::shared_ptr<Task>> batch;
    while (true) {
      {
        std::unique_lock lock(mutex);
        changed.Wait(lock, [this] { return is_finishing || !tasks.empty(); });
        is_running = !tasks.empty();
        if (!is_running) return;
        batch.swap(tasks);
      }
      for (std::shared_ptr<Task>& task : batch) std::exchange(task, nullptr)->Run();
      backlog -= batch.size();
      batch.clear();
    }
  }

  std::mutex mutex;
  Condition changed;
  std::vector<std::shared_ptr<Task>> tasks;
  bool is_running = false;
  bool is_finishing = false;
  Starter start;
  Thread thread;
  std::atomic<size_t> backlog = 0;  // This is the only field that the mutex does not guard.
};

TaskThread::TaskThread(Starter start) : queue_(std::make_shared<Queue>()) { queue_->start = std::move(start); }

void TaskThread::Post(std::shared_ptr<Task> task) {
  std::vector<std::shared_ptr<Task>> tasks = {std::move(task)};
  PostAll(tasks);
}

void TaskThread::Post(std::function<void()> task) { Post(std::make_shared<FunctionTask>(std::move(task))); }

void TaskThread::PostAll(std::vector<std::shared_ptr<Task>>& tasks) {
  if (tasks.empty()) return;
  const std::shared_ptr<Queue> queue = queue_;  // Keep the queue alive, because a task may destroy this object.
  std::unique_lock lock(queue->mutex);
  if (!queue->is_running && !queue->is_finishing) {
    if (auto thread = queue->start([queue] { queue->Work(); }); thread.ok()) {
      queue->thread = *std::move(thread);
      queue->is_running = true;
    }
  }
  if (!queue->is_running) {
    lock.unlock();
    for (const std::shared_ptr<Task>& task : std::exchange(tasks, {})) task->Run();
    return;
  }
  queue->backlog += tasks.size();
  queue->tasks.insert(queue->tasks.end(), std::make_move_iterator(tasks.begin()), std::make_move_iterator(tasks.end()));
  tasks.clear();
  lock.unlock();
  queue->changed.NotifyOne();
}

size_t TaskThread::backlog() const { return queue_->backlog.load(std::memory_order_relaxed); }

void TaskThread::Finish() {
  Thread thread;
  {
    const std::lock_guard lock(queue_->mutex);
    queue_->is_finishing = true;
    thread = std::move(queue_->thread);
  }
  queue_->changed.NotifyOne();
  thread.Join();
}

struct TaskPool::Queue : std::enable_shared_from_this<Queue> {
  // Makes sure that a thread comes for the next task. The caller holds the mutex.
  void CallThread() {
    if (tasks.empty()) return;
    if (idle_threads > 0) return changed.NotifyOne();
    if (auto thread = StartThread([self = shared_from_this()] { self->Work(); }); thread.ok()) {
      threads.push_back(*std::move(thread));
      ++idle_threads;
    }
  }

  void Work() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.Wait(lock, [this] { return is_finishing || !tasks.empty(); });
      --idle_threads;
      if (tasks.empty()) return;
      std::function<void()> task = std::move(tasks.front());
      tasks.pop_front();
      CallThread();
      lock.unlock();
      std::exchange(task, nullptr)();
      lock.lock();
      ++idle_threads;
    }
  }

  std::mutex mutex;  // The mutex guards all other fields.
  Condition changed;
  std::deque<std::function<void()>> tasks;
  std::vector<Thread> threads;
  size_t idle_threads = 0;
  bool is_finishing = false;
};

TaskPool::TaskPool() : queue_(std::make_shared<Queue>()) {}

void TaskPool::Post(std::function<void()> task) {
  std::unique_lock lock(queue_->mutex);
  if (!queue_->is_finishing) {
    queue_->tasks.push_back(std::move(task));
    queue_->CallThread();
    if (!queue_->threads.empty()) return;
    task = std::move(queue_->tasks.back());
    queue_->tasks.pop_back();
  }
  lock.unlock();
  task();
}

void TaskPool::Finish() {
  std::unique_lock lock(queue_->mutex);
  queue_->is_finishing = true;
  queue_->changed.NotifyAll();
  // The remaining tasks may start more threads meanwhile.
  while (!queue_->threads.empty()) {
    Thread thread = std::move(queue_->threads.back());
    queue_->threads.pop_back();
    lock.unlock();
    thread.Join();
    lock.lock();
  }
}

}  // namespace lockstep::runtime::threading
