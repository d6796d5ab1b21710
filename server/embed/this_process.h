// This interface gives a program time, random numbers, threads and its own end. In production they are the operating
// system's. In the simulator (lockstep/sim_kv.h) they are those of a simulated process, so the same source runs in
// both.
//
// Any thread may call any function.
#ifndef LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
#define LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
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

// Returns true as soon as the process has been asked to stop, or false after `timeout`. From the first call on, SIGTERM
// and SIGINT are such a request, and end the process only when they are repeated.
bool WaitForStop(std::chrono::duration<double> timeout = runtime::threading::kWaitMax);
inline bool IsStopRequested() { return WaitForStop({}); }
void RequestStop();
// Logs `why` and aborts the process. The simulator counts that as a crash, and not as a violation.
[[noreturn]] void Abort(std::string_view why);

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
  bool try_lock();
  void unlock();

 private:
  std::recursive_mutex mutex_;
};

// A Condition has Wait(lock, predicate), WaitFor(lock, duration, predicate), NotifyOne() and NotifyAll().
using Condition = runtime::threading::BasicCondition<std::condition_variable_any>;

// A Timer runs `work` on a thread of its own. Its destructor cancels it, and waits if `work` is running.
class Timer {
 public:
  // These throw std::runtime_error if no thread can be started. `interval` lies between two runs, and before the first.
  [[nodiscard]] static Timer After(std::chrono::duration<double> delay, std::function<void()> work);
  [[nodiscard]] static Timer Every(std::chrono::duration<double> interval, std::function<void()> work);

  Timer() = default;
  Timer(Timer&&) noexcept = default;
  Timer& operator=(Timer&& other) noexcept;
  ~Timer() { Cancel(); }

  void Cancel();

 private:
  struct State;
  Timer(std::chrono::duration<double> delay, bool repeats, std::function<void()> work);

  std::shared_ptr<State> state_;
  Thread thread_;
};

// PerProcessBase is the part of PerProcess that does not depend on its type.
class PerProcessBase {
 protected:
  void* Find(void* (*make)());

 private:
  std::once_flag once_;
  void* value_ = nullptr;
};

// A global or static PerProcess<T> replaces such a variable of type T. Each simulated process gets a T of its own, and
// a new one after each start. The T is created at its first use, and never destroyed.
template <typename T>
class PerProcess : private PerProcessBase {
 public:
  T& operator*() {
    return *static_cast<T*>(Find([]() -> void* { return new T(); }));
  }
  T* operator->() { return &**this; }
};

}  // namespace lockstep::kv::this_process

#endif  // LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
