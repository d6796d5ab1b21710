// The production Scheduler and Clock: one thread that waits for file descriptors and for time.
//
// Everything of a host runs within Run(). Other threads reach it by Post(), and by nothing else.
//
// Work is done in the order of its arrival, and a turn leaves what does not fit to the next one. Urgent work, which is
// Raft's, gets a part of every turn however long that backlog is, so that load does not look like a failure.
#ifndef LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_
#define LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/posix/system_calls.h"
#include "runtime/task_queue.h"

namespace lockstep::runtime {

class ProgramLoop;

// How long the loop's thread was busy at a time, while everything else had to wait.
struct LoopTurns {
  static constexpr int64_t kLongMicros = 20'000;

  uint64_t count = 0;
  uint64_t long_count = 0;  // Above kLongMicros.
  int64_t longest_micros = 0;
};

class EventLoop final : public Clock, public Scheduler {
 public:
  // `calls` outlive the loop, and are what everything on it asks the kernel by.
  explicit EventLoop(SystemCalls& calls = SystemCalls::Kernel());
  ~EventLoop() override;
  SystemCalls& calls() const { return calls_; }
  // Not OK: the kernel refused what a loop needs (descriptors, memory); then nothing can be watched or run.
  const absl::Status& status() const { return status_; }
  // Returns what does this loop's work in a simulated program, or null in production.
  ProgramLoop* simulated() const { return simulated_.get(); }

  // Machine time that goes on while the machine sleeps.
  Now ReadMonotonic() const override;
  int64_t ReadWallMillis() const override;
  TaskId RunAfter(int64_t delay_micros, Task task) override;
  void Cancel(TaskId id) override;
  // Returns the scheduler for urgent tasks. They keep their order with the others, unless those overrun a turn.
  Scheduler& urgent() { return urgent_scheduler_; }

  // Runs `task` once no other task is due, before the loop waits or stops. While the loop stays busy, it runs at the
  // end of the first turn that ends kGatherMicros or more after this one began. For work that is cheaper in larger
  // pieces.
  static constexpr int64_t kGatherMicros = 500;
  void RunWhenIdle(Task task, bool is_urgent = false);

  // Runs `task` soon. Such tasks run in order, and together take only a short part of each turn. Use it for work that
  // never runs out under overload, so that it does not delay each step of the work that has begun.
  void RunInTurn(Task task);

  // Runs `task` on the loop's thread. From any thread, at any time; tasks posted after the end are dropped.
  void Post(Task task);

  // Calls `handler` with epoll's events whenever `fd` has some of `events` (EPOLLIN, EPOLLOUT, edge or level as asked).
  // While the kernel has no memory for one more, that begins later. An urgent handler may also be called with events
  // that an earlier call has dealt with.
  using Ready = std::function<void(uint32_t events)>;
  void Watch(int fd, uint32_t events, Ready handler, bool is_urgent = false);
  void ChangeWatch(int fd, uint32_t events);
  void Unwatch(int fd);

  // Runs until Stop(); after that it may run again.
  void Run();
  // From any thread.
  void Stop();
  // Returns true if the calling thread is within the Run() of a real loop, and so must not wait for a disk.
  static bool IsRunningHere();

  // On the loop's thread.
  const LoopTurns& turns() const { return turns_; }
  // Clears turns(). The current turn counts from now on.
  void ResetTurns();

 private:
  class UrgentScheduler final : public Scheduler {
   public:
    explicit UrgentScheduler(EventLoop& loop) : loop_(loop) {}
    TaskId RunAfter(int64_t delay_micros, Task task) override;
    void Cancel(TaskId id) override { loop_.Cancel(id); }

   private:
    EventLoop& loop_;
  };
  struct Watched {
    Ready handler;
    uint32_t events = 0;
    bool is_urgent = false;
    bool is_known = false;  // To the kernel.
    bool waits = false;     // To be told to the kernel again.
  };
  struct Event {
    std::weak_ptr<Watched> watched;
    uint32_t events = 0;
  };

  int64_t ReadMicros(clockid_t clock = CLOCK_BOOTTIME) const;
  TaskId Add(TaskQueue& queue, int64_t delay_micros, Task task);
  // Returns when the first task is due, or INT64_MAX.
  int64_t NextDue() const;
  bool has_idle_tasks() const { return !idle_tasks_.empty() || !urgent_idle_tasks_.empty(); }
  void Tell(int fd, const std::shared_ptr<Watched>& watched);
  void Wake();
  void SetTimer(int64_t now, int64_t due);
  // Waits until a descriptor is ready, and at most until `due`, which may be INT64_MAX.
  void WaitForEvents(int64_t now, int64_t due);
  void RunReady();
  void RunUrgentReady();
  void RunPosted();
  void RunDue();
  void RunUrgentDue(int64_t due_micros);
  void RunQueued();
  bool IsTimeForIdleTasks(int64_t now) const;
  void RunIdleTasks(int64_t now);
  void EndTurn(int64_t now);

  SystemCalls& calls_;
  std::unique_ptr<ProgramLoop> simulated_;
  absl::Status status_;
  int epoll_fd_ = -1;
  int urgent_epoll_fd_ = -1;  // This watches the urgent descriptors again, and is asked only during a backlog.
  int wake_fd_ = -1;
  int timer_fd_ = -1;              // This ends a wait, because the timeout of epoll_wait counts only milliseconds.
  int64_t timer_due_ = INT64_MAX;  // The timer expires at this time, or is not set.
  std::map<int, std::shared_ptr<Watched>> watched_;
  std::deque<Event> ready_;
  TaskQueue tasks_;
  TaskQueue urgent_tasks_;
  UrgentScheduler urgent_scheduler_{*this};
  std::deque<Task> queued_tasks_;
  std::deque<Task> idle_tasks_;
  std::vector<Task> urgent_idle_tasks_;
  int64_t idle_tasks_due_ = 0;  // Even if the loop is busy then.
  int64_t turn_begun_ = 0;
  LoopTurns turns_;
  std::atomic<bool> stopped_{false};

  std::mutex mutex_;
  std::vector<Task> posted_;  // Guarded by mutex_.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_
