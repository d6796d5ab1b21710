// This interface gives a program time, random numbers and threads. In production they are the operating system's. In
// the simulator (lockstep/sim_kv.h) they are those of a simulated process, so the same source runs in both.
//
// Any thread may call any function.
#ifndef LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
#define LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <string_view>

#include "runtime/posix/thread_primitives.h"

namespace lockstep::kv::this_process {

// Returns the monotonic time, which keeps counting during a pause. Times of different processes cannot be compared.
std::chrono::microseconds Now();
// Returns the time since 1970. It may jump, and differs between computers.
std::chrono::milliseconds WallTime();
void Sleep(std::chrono::duration<double> duration);
// Returns a number below `bound`, or 0 if `bound` is 0. It is not fit for cryptography.
uint64_t Random(uint64_t bound);
// Writes a line to standard error, or to the process's lane in the simulator.
void Log(std::string_view line);

// A Thread runs `work` concurrently. Its destructor waits until `work` has returned.
class Thread {
 public:
  Thread() = default;
  // Throws std::runtime_error if no thread can be started.
  explicit Thread(std::function<void()> work);
  Thread(Thread&&) noexcept = default;
  Thread& operator=(Thread&& other) noexcept;
  ~Thread() { Join(); }

  void Join() { thread_.Join(); }

 private:
  runtime::threading::Thread thread_;
};

// A Mutex works with std::lock_guard and std::unique_lock. It is recursive, and may be held during a call or a Sleep.
class Mutex {
 public:
  void lock();
  void unlock();

 private:
  runtime::threading::RecursiveMutex mutex_;
};

// A Condition has Wait(lock, predicate), WaitFor(lock, duration, predicate), NotifyOne() and NotifyAll().
using Condition = runtime::threading::BasicCondition<std::condition_variable_any>;

}  // namespace lockstep::kv::this_process

#endif  // LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
