#include "runtime/posix/worker.h"

#include <system_error>
#include <utility>

namespace lockstep::runtime {

Worker::~Worker() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void Worker::Add(std::function<void()> job) {
  {
    const std::lock_guard lock(mutex_);
    if (thread_.joinable() || Begin()) {
      jobs_.push_back(std::move(job));
      changed_.notify_one();
      return;
    }
  }
  job();
}

bool Worker::Begin() {
  try {
    thread_ = std::thread([this] { Work(); });
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

void Worker::Work() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return ending_ || !jobs_.empty(); });
    if (ending_) return;
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
    job = nullptr;  // To free what it holds may take long, too.
    lock.lock();
  }
}

}  // namespace lockstep::runtime
