#include "server/embed/this_process.h"

#include <time.h>

#include <cstdio>
#include <mutex>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>

#include "server/embed/simulator.h"

namespace lockstep::kv::this_process {

using internal::Simulator;

std::chrono::microseconds Now() {
  if (const Simulator* simulator = Simulator::Current()) return simulator->Now();
  timespec now{};
  if (clock_gettime(CLOCK_BOOTTIME, &now) != 0) clock_gettime(CLOCK_MONOTONIC, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::microseconds(now.tv_nsec / 1000);
}

std::chrono::milliseconds WallTime() {
  if (const Simulator* simulator = Simulator::Current()) return simulator->WallTime();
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

Thread::Thread(std::function<void()> work) {
  auto thread = runtime::threading::StartPlainThread(std::move(work));
  if (!thread.ok()) throw std::runtime_error(std::string(thread.status().message()));
  thread_ = *std::move(thread);
}

Thread& Thread::operator=(Thread&& other) noexcept {
  Join();
  thread_ = std::move(other.thread_);
  return *this;
}

void Mutex::lock() {
  Simulator* const simulator = Simulator::Current();
  simulator == nullptr ? mutex_.lock() : simulator->LockMutex(this);
}

void Mutex::unlock() {
  Simulator* const simulator = Simulator::Current();
  simulator == nullptr ? mutex_.unlock() : simulator->UnlockMutex(this);
}

}  // namespace lockstep::kv::this_process
