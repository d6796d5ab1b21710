// Nodes and clients return std::future. This file replaces the functions through which the C++ library waits for one,
// so that only the simulated thread waits, in virtual time.
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <future>
#include <optional>
#include <utility>

#include "extras/programs/kernel.h"

namespace lockstep::sim::app {
namespace {

Kernel* CurrentKernel() { return static_cast<Kernel*>(Kernel::Current()); }

std::chrono::nanoseconds ReadRealSteadyClock() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

// Returns false at the deadline. `clock` is 0 for the steady clock, or FUTEX_CLOCK_REALTIME.
bool WaitForFutex(unsigned* word, unsigned value, bool has_deadline, timespec deadline, int clock) {
  if (has_deadline && deadline.tv_sec < 0) return false;
  return syscall(SYS_futex, word, FUTEX_WAIT_BITSET | clock, value, has_deadline ? &deadline : nullptr, nullptr,
                 FUTEX_BITSET_MATCH_ANY) == 0 ||
         errno != ETIMEDOUT;
}

}  // namespace

// `wait_for` reads the steady clock, and then waits for the future at once. A reading is therefore reported only when
// the thread does something else next.
std::chrono::nanoseconds Kernel::ReadSteadyClock() {
  if (!is_in_user_thread() || IsInTrustedLibrary()) return ReadRealSteadyClock();
  if (allows_real_clock()) return steady_reading_ = ReadRealSteadyClock();
  ReportSteadyReading();
  unexplained_reading_ = CallStack::Capture();
  return steady_reading_ = Now();
}

void Kernel::ReportSteadyReading() {
  if (!unexplained_reading_.has_value()) return;
  const CallStack stack = *std::exchange(unexplained_reading_, std::nullopt);
  ReportRealCall(RealCall::kClock, nullptr, &stack);
}

void Kernel::AwaitFuture(const void* state, std::optional<std::chrono::nanoseconds> deadline) {
  if (!deadline.has_value()) return Park(state, runtime::threading::kWaitMax);
  unexplained_reading_.reset();
  Park(state, std::chrono::ceil<std::chrono::microseconds>(std::max(*deadline, steady_reading_) - steady_reading_));
}

void Kernel::Park(const void* key, std::chrono::microseconds timeout) {
  ReportSteadyReading();
  FiberThreads::Park(key, timeout);
}

absl::StatusOr<ThreadId> Kernel::Start(std::function<void()> work) {
  return FiberThreads::Start([this, work = std::move(work)]() mutable {
    std::exchange(work, nullptr)();
    ReportSteadyReading();
  });
}

}  // namespace lockstep::sim::app

// The definitions are weak, so that a program may have its own.
[[gnu::weak]] std::chrono::steady_clock::time_point std::chrono::steady_clock::now() noexcept {
  lockstep::sim::app::Kernel* const kernel = lockstep::sim::app::CurrentKernel();
  return time_point(kernel != nullptr ? kernel->ReadSteadyClock() : lockstep::sim::app::ReadRealSteadyClock());
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
[[gnu::weak]] bool std::__atomic_futex_unsigned_base::_M_futex_wait_until(unsigned* word, unsigned value,
                                                                          bool has_deadline, chrono::seconds seconds,
                                                                          chrono::nanoseconds nanos) {
  // A deadline on the wall clock comes from a reading that has been reported.
  if (!has_deadline) return _M_futex_wait_until_steady(word, value, has_deadline, seconds, nanos);
  return lockstep::sim::app::WaitForFutex(word, value, true, {seconds.count(), nanos.count()}, FUTEX_CLOCK_REALTIME);
}

[[gnu::weak]] bool std::__atomic_futex_unsigned_base::_M_futex_wait_until_steady(unsigned* word, unsigned value,
                                                                                 bool has_deadline,
                                                                                 chrono::seconds seconds,
                                                                                 chrono::nanoseconds nanos) {
  lockstep::sim::app::Kernel* const kernel = lockstep::sim::app::CurrentKernel();
  if (kernel == nullptr)
    return lockstep::sim::app::WaitForFutex(word, value, has_deadline, {seconds.count(), nanos.count()}, 0);
  kernel->AwaitFuture(word, has_deadline ? optional(seconds + nanos) : nullopt);
  return !has_deadline || *word != value;
}

[[gnu::weak]] void std::__atomic_futex_unsigned_base::_M_futex_notify_all(unsigned* word) {
  if (auto* const kernel = lockstep::sim::app::CurrentKernel()) return kernel->Unpark(word);
  syscall(SYS_futex, word, FUTEX_WAKE, INT_MAX);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
