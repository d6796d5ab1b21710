#include "runtime/posix/thread_primitives.h"

#include <signal.h>

#include <atomic>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime::threading {
namespace {

thread_local ThreadSimulator* current_simulator = nullptr;

}  // namespace

ThreadSimulator* ThreadSimulator::Current() { return current_simulator; }

void ThreadSimulator::SetCurrent(ThreadSimulator* simulator) { current_simulator = simulator; }

ThreadId CurrentThreadId() {
  if (current_simulator != nullptr) return current_simulator->CurrentId();
  static std::atomic<ThreadId> last_id = 0;
  thread_local ThreadId id = ++last_id;
  return id;
}

Thread& Thread::operator=(Thread&& other) noexcept {
  real_ = std::move(other.real_);
  simulated_ = std::exchange(other.simulated_, 0);
  return *this;
}

void Thread::Join() {
  if (real_.joinable() && real_.get_id() != std::this_thread::get_id()) real_.join();
  if (simulated_ != 0 && current_simulator != nullptr) current_simulator->Join(simulated_);
  if (real_.joinable()) real_.detach();
  simulated_ = 0;
}

absl::StatusOr<Thread> StartPlainThread(std::function<void()> work) {
  if (current_simulator != nullptr) {
    const absl::StatusOr<ThreadId> id = current_simulator->Start(std::move(work));
    if (!id.ok()) return id.status();
    return Thread(*id);
  }
  try {
    return Thread(std::thread(std::move(work)));
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(absl::StrCat("cannot start a thread: ", error.what()));
  }
}

absl::StatusOr<Thread> StartThread(std::function<void()> work) {
  if (current_simulator != nullptr) return StartPlainThread(std::move(work));
  sigset_t blocked;
  sigfillset(&blocked);
  // These signals stay unblocked, because crash handlers and profilers need them.
  for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT, SIGPROF})
    sigdelset(&blocked, signal);
  sigset_t previous;
  pthread_sigmask(SIG_BLOCK, &blocked, &previous);
  absl::StatusOr<Thread> thread = StartPlainThread(std::move(work));
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  return thread;
}

void RecursiveMutex::lock() {
  const ThreadId caller = CurrentThreadId();
  std::unique_lock lock(mutex_);
  released_.Wait(lock, [&] { return depth_ == 0 || owner_ == caller; });
  owner_ = caller;
  ++depth_;
}

void RecursiveMutex::unlock() {
  const std::lock_guard lock(mutex_);
  if (--depth_ == 0) released_.NotifyOne();
}

}  // namespace lockstep::runtime::threading
