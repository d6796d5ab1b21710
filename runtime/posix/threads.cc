#include "runtime/posix/threads.h"

#include <atomic>
#include <deque>
#include <iterator>
#include <mutex>
#include <optional>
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

template <typename Work>
void WithSignalMask(const std::optional<sigset_t>& mask, const Work& work) {
  if (!mask.has_value() || ThreadSimulator::Current() != nullptr) return work();
  sigset_t previous;
  pthread_sigmask(SIG_SETMASK, &*mask, &previous);
  work();
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
}

}  // namespace

struct TaskThread::Queue {
  // A task may enter this method again, through Drain.
  void Work() {
    id = CurrentThreadId();
    while (true) {
      WithSignalMask(mask, [this] {
        while (next < batch.size()) std::exchange(batch[next++], nullptr)->Run();
      });
      backlog -= std::exchange(next, 0);
      batch.clear();
      std::unique_lock lock(mutex);
      changed.Wait(lock, [this] { return is_finishing || !tasks.empty(); });
      is_running = !tasks.empty();
      if (!is_running) return;
      batch.swap(tasks);
    }
  }

  std::optional<sigset_t> mask;
  std::atomic<ThreadId> id = 0;
  std::atomic<size_t> backlog = 0;
  std::vector<std::shared_ptr<Task>> batch;  // Only the background thread uses this field and the next.
  size_t next = 0;

  std::mutex mutex;  // The mutex guards the remaining fields.
  Condition changed;
  std::vector<std::shared_ptr<Task>> tasks;
  bool is_running = false;
  bool is_finishing = false;
  Starter start;
  Thread thread;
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

void TaskThread::Drain() {
  Finish();
  if (is_current()) queue_->Work();
}

void TaskThread::SetSignalMask(const sigset_t& mask) { queue_->mask = mask; }

bool TaskThread::is_current() const { return queue_->id == CurrentThreadId(); }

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
      WithSignalMask(mask, std::exchange(task, nullptr));
      lock.lock();
      ++idle_threads;
    }
  }

  std::optional<sigset_t> mask;
  std::mutex mutex;  // The mutex guards the remaining fields.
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

void TaskPool::SetSignalMask(const sigset_t& mask) { queue_->mask = mask; }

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
