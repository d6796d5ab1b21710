// Worker: a thread that runs jobs one after the other. It begins with the first of them.
#ifndef LOCKSTEP_RUNTIME_POSIX_WORKER_H_
#define LOCKSTEP_RUNTIME_POSIX_WORKER_H_

#include <atomic>
#include <functional>

#include "runtime/posix/threads.h"

namespace lockstep::runtime {

class Worker {
 public:
  // A job throws this when its owner cannot go on. The later jobs are dropped, because they may rely on that job.
  struct Halt {};

  Worker() = default;
  // Waits for the job under way; those behind it are dropped.
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // From any thread. Where the system has no thread to give, the caller's does the job.
  void Add(std::function<void()> job);

 private:
  std::atomic<bool> is_ending_ = false;
  // Jobs run the program's state machine, so the thread keeps the signal mask of the thread that adds them.
  threading::TaskThread thread_{threading::StartPlainThread};
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_WORKER_H_
