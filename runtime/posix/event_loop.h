// The production Scheduler and Clock: one thread that waits for file descriptors and for time.
//
// Everything of a host runs within Run(). Other threads reach it by Post(), and by nothing else.
//
// Work is done in the order of its arrival, and a turn leaves what does not fit to the next one. Urgent work, which is
// Raft's, gets a part of every turn however long that backlog is, so that load does not look like a failure.
#ifndef LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_
#define LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class ProgramLoop;
class SystemCalls;

// How long the loop's thread was busy at a time, while everything else had to wait.
struct LoopTurns {
  static constexpr int64_t kLongMicros = 20'000;

  uint64_t count = 0;
  uint64_t long_count = 0;  // Above kLongMicros.
  int64_t longest_micros = 0;
};

class EventLoop final : public Clock, public Scheduler {
 public:
  EventLoop();
  // `calls` outlive the loop, and are what everything on it asks the kernel by.
  explicit EventLoop(SystemCalls& calls);
  ~EventLoop() override;
  SystemCalls& calls() const;
  // Not OK: the kernel refused what a loop needs (descriptors, memory); then nothing can be watched or run.
  const absl::Status& status() const;
  // Returns what does this loop's work in a simulated program, or null in production.
  ProgramLoop* simulated() const;

  // Machine time that goes on while the machine sleeps.
  Now ReadMonotonic() const override;
  int64_t ReadWallMillis() const override;
  TaskId RunAfter(int64_t delay_micros, Task task) override;
  void Cancel(TaskId id) override;
  // Returns the scheduler for urgent tasks. They keep their order with the others, unless those overrun a turn.
  Scheduler& urgent();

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
  const LoopTurns& turns() const;
  // Clears turns(). The current turn counts from now on.
  void ResetTurns();

 private:
  class Impl;

  const std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_EVENT_LOOP_H_
