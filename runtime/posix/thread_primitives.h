// These threads, conditions and mutexes are the operating system's in production, and run on fibers in the simulator.
// A simulated thread runs until it waits, so code may also use a std::mutex that it never holds while waiting.
#ifndef LOCKSTEP_RUNTIME_POSIX_THREAD_PRIMITIVES_H_
#define LOCKSTEP_RUNTIME_POSIX_THREAD_PRIMITIVES_H_

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"

namespace lockstep::runtime::threading {

using ThreadId = uint64_t;  // No thread has the id 0.

// A longer wait is cut to this length, so that its deadline does not overflow.
inline constexpr std::chrono::hours kWaitMax(24 * 365 * 100);

class ThreadSimulator {
 public:
  // Returns the simulator that runs the calling code, or null in production.
  static ThreadSimulator* Current();
  static void SetCurrent(ThreadSimulator* simulator);

  virtual absl::StatusOr<ThreadId> Start(std::function<void()> work) = 0;
  virtual void Join(ThreadId thread) = 0;
  virtual ThreadId CurrentId() const = 0;
  // Suspends the calling thread until Unpark is called with `key`, or until `timeout` has passed.
  virtual void Park(const void* key, std::chrono::microseconds timeout) = 0;
  virtual void Unpark(const void* key) = 0;
  virtual std::chrono::microseconds Now() const = 0;

 protected:
  ~ThreadSimulator() = default;
};

ThreadId CurrentThreadId();

// Like a std::thread, a Thread must be joined before it is destroyed.
class Thread {
 public:
  Thread() = default;
  explicit Thread(std::thread real) : real_(std::move(real)) {}
  explicit Thread(ThreadId simulated) : simulated_(simulated) {}
  Thread(Thread&& other) noexcept { *this = std::move(other); }
  Thread& operator=(Thread&& other) noexcept;

  bool is_joinable() const { return simulated_ != 0 || real_.joinable(); }
  // Waits for the thread if it is joinable. A thread that joins itself is detached instead.
  void Join();

 private:
  std::thread real_;
  ThreadId simulated_ = 0;
};

// Starts a thread with the caller's signal mask. Errors: ResourceExhausted.
absl::StatusOr<Thread> StartPlainThread(std::function<void()> work);

// Starts a thread with all asynchronous signals blocked. Threads that it starts inherit the mask. As a result, the
// application's signal handlers run only on the application's threads. A write that would raise SIGPIPE or SIGXFSZ
// returns an error instead, without any change to the process's signal handlers.
absl::StatusOr<Thread> StartThread(std::function<void()> work);

// `Real` is the standard condition variable that serves in production.
template <typename Real>
class BasicCondition {
 public:
  template <typename Lock, typename Predicate>
  void Wait(Lock& lock, Predicate holds) {
    if (ThreadSimulator::Current() == nullptr) return real_.wait(lock, holds);
    WaitFor(lock, kWaitMax, holds);
  }

  // Returns false if `holds` is still false after `timeout`.
  template <typename Lock, typename Predicate>
  bool WaitFor(Lock& lock, std::chrono::duration<double> timeout, Predicate holds) {
    const auto micros =
        std::chrono::ceil<std::chrono::microseconds>(std::clamp<decltype(timeout)>(timeout, {}, kWaitMax));
    ThreadSimulator* const simulator = ThreadSimulator::Current();
    if (simulator == nullptr) return real_.wait_for(lock, micros, holds);
    for (const auto deadline = simulator->Now() + micros; !holds();) {
      if (simulator->Now() >= deadline) return false;
      lock.unlock();
      simulator->Park(this, deadline - simulator->Now());
      lock.lock();
    }
    return true;
  }

  void NotifyOne() {
    ThreadSimulator* const simulator = ThreadSimulator::Current();
    simulator == nullptr ? real_.notify_one() : simulator->Unpark(this);
  }
  void NotifyAll() {
    ThreadSimulator* const simulator = ThreadSimulator::Current();
    simulator == nullptr ? real_.notify_all() : simulator->Unpark(this);
  }

 private:
  Real real_;
};

using Condition = BasicCondition<std::condition_variable>;

// A thread may hold a RecursiveMutex while it waits.
class RecursiveMutex {
 public:
  void lock();
  void unlock();

 private:
  std::mutex mutex_;
  Condition released_;
  ThreadId owner_ = 0;
  uint64_t depth_ = 0;
};

}  // namespace lockstep::runtime::threading

#endif  // LOCKSTEP_RUNTIME_POSIX_THREAD_PRIMITIVES_H_
