#include "server/embed/this_process.h"

#include <linux/futex.h>
#include <signal.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <climits>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>

#include "runtime/posix/thread_primitives.h"
#include "server/embed/simulator.h"

namespace lockstep::kv::this_process {

using internal::Simulator;

namespace {

// This is a futex, because a signal handler sets it.
std::atomic<int> is_stop_requested = 0;

void OnStopSignal(int /*signal*/) {
  is_stop_requested = 1;
  syscall(SYS_futex, &is_stop_requested, FUTEX_WAKE_PRIVATE, INT_MAX);
}

void CatchStopSignals() {
  struct sigaction action {};
  action.sa_handler = OnStopSignal;
  action.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
  for (const int signal : {SIGTERM, SIGINT}) sigaction(signal, &action, nullptr);
}

}  // namespace

std::chrono::microseconds Now() {
  if (const Simulator* simulator = Simulator::Current()) return simulator->Now();
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::microseconds(now.tv_nsec / 1000);
}

std::chrono::milliseconds WallTime() {
  if (Simulator* const simulator = Simulator::Current()) return simulator->WallTime();
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
}

void Sleep(std::chrono::duration<double> duration) {
  if (Simulator* const simulator = Simulator::Current(); simulator != nullptr && duration.count() <= 0) {
    return simulator->Yield();
  }
  std::mutex mutex;
  std::unique_lock lock(mutex);
  runtime::threading::Condition().WaitFor(lock, duration, [] { return false; });
}

uint64_t Random(uint64_t bound) {
  if (bound == 0) return 0;
  if (Simulator* const simulator = Simulator::Current()) return simulator->Random(bound);
  // A seeded generator would give a forked child the numbers of its parent.
  thread_local std::random_device device;
  return std::uniform_int_distribution<uint64_t>(0, bound - 1)(device);
}

void Log(std::string_view line) {
  if (Simulator* const simulator = Simulator::Current()) return simulator->Log(line);
  const std::string text = std::string(line) + "\n";
  std::fwrite(text.data(), 1, text.size(), stderr);
}

bool WaitForStop(std::chrono::duration<double> timeout) {
  auto left = std::chrono::ceil<std::chrono::microseconds>(
      std::clamp<decltype(timeout)>(timeout, {}, runtime::threading::kWaitMax));
  if (Simulator* const simulator = Simulator::Current()) return simulator->WaitForStop(left);
  static std::once_flag once;
  std::call_once(once, CatchStopSignals);
  for (const auto deadline = Now() + left; is_stop_requested == 0 && left.count() > 0; left = deadline - Now()) {
    const timespec span{left.count() / 1'000'000, left.count() % 1'000'000 * 1000};
    syscall(SYS_futex, &is_stop_requested, FUTEX_WAIT_PRIVATE, 0, &span);
  }
  return is_stop_requested != 0;
}

void RequestStop() {
  Simulator* const simulator = Simulator::Current();
  simulator == nullptr ? OnStopSignal(0) : simulator->RequestStop();
}

void Abort(std::string_view why) {
  if (Simulator* const simulator = Simulator::Current()) simulator->Abort(why);
  Log(why);
  std::abort();
}

struct Thread::State {
  runtime::threading::Thread thread;
};

Thread::Thread() = default;

Thread::Thread(std::function<void()> work) : state_(std::make_unique<State>()) {
  auto thread = runtime::threading::StartPlainThread(std::move(work));
  if (!thread.ok()) throw std::runtime_error(std::string(thread.status().message()));
  state_->thread = *std::move(thread);
}

Thread::Thread(Thread&& other) noexcept = default;

Thread& Thread::operator=(Thread&& other) noexcept {
  Join();
  state_ = std::move(other.state_);
  return *this;
}

Thread::~Thread() { Join(); }

void Thread::Join() {
  if (state_ != nullptr) state_->thread.Join();
}

void Mutex::lock() {
  Simulator* const simulator = Simulator::Current();
  simulator == nullptr ? mutex_.lock() : simulator->LockMutex(this);
}

bool Mutex::try_lock() {
  Simulator* const simulator = Simulator::Current();
  return simulator == nullptr ? mutex_.try_lock() : simulator->TryLockMutex(this);
}

void Mutex::unlock() {
  Simulator* const simulator = Simulator::Current();
  simulator == nullptr ? mutex_.unlock() : simulator->UnlockMutex(this);
}

struct Condition::State : runtime::threading::BasicCondition<std::condition_variable_any> {};

Condition::Condition() : state_(std::make_unique<State>()) {}

Condition::~Condition() = default;

bool Condition::Await(const AnyLock& lock, std::chrono::duration<double> timeout, const std::function<bool()>& holds) {
  return state_->WaitFor(lock, timeout, std::cref(holds));
}

void Condition::NotifyOne() { state_->NotifyOne(); }

void Condition::NotifyAll() { state_->NotifyAll(); }

struct Timer::State {
  // Returns false if the timer is cancelled before `delay` has passed.
  bool Await(std::chrono::duration<double> delay) {
    if (delay.count() <= 0) Sleep({});
    std::unique_lock lock(mutex);
    return !changed.WaitFor(lock, delay, [this] { return is_cancelled; });
  }

  std::mutex mutex;
  runtime::threading::Condition changed;
  bool is_cancelled = false;
};

Timer::Timer(std::chrono::duration<double> delay, bool repeats, std::function<void()> work)
    : state_(std::make_shared<State>()), thread_([state = state_, delay, repeats, work = std::move(work)] {
        for (bool is_due = true; is_due && state->Await(delay); is_due = repeats) work();
      }) {}

Timer Timer::After(std::chrono::duration<double> delay, std::function<void()> work) {
  return {delay, /*repeats=*/false, std::move(work)};
}

Timer Timer::Every(std::chrono::duration<double> interval, std::function<void()> work) {
  return {interval, /*repeats=*/true, std::move(work)};
}

Timer& Timer::operator=(Timer&& other) noexcept {
  Cancel();
  state_ = std::move(other.state_);
  thread_ = std::move(other.thread_);
  return *this;
}

void Timer::Cancel() {
  if (state_ != nullptr) {
    const std::lock_guard lock(state_->mutex);
    state_->is_cancelled = true;
    state_->changed.NotifyAll();
  }
  thread_.Join();
}

}  // namespace lockstep::kv::this_process

namespace lockstep::kv::internal {

void* ProcessSlot::Find(void* (*make)()) {
  Simulator* const simulator = Simulator::Current();
  if (simulator == nullptr) {
    std::call_once(once_, [&] { value_ = make(); });
    return value_;
  }
  void*& value = simulator->LocalSlot(this);
  if (value != nullptr) return value;
  // The constructor may wait, and another thread may want the value meanwhile.
  void*& mutex = simulator->LocalSlot(&value);
  if (mutex == nullptr) mutex = new this_process::Mutex();
  const std::lock_guard lock(*static_cast<this_process::Mutex*>(mutex));
  return value != nullptr ? value : value = make();
}

}  // namespace lockstep::kv::internal
