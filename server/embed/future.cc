#include "server/embed/future.h"

namespace lockstep::kv::internal {

bool FutureStateBase::is_ready() const {
  const std::lock_guard lock(mutex_);
  return is_ready_;
}

bool FutureStateBase::Wait() {
  if (is_ready()) return true;
  const Timeout left = TimeLeft();
  std::unique_lock lock(mutex_);
  const auto ready = [this] { return is_ready_; };
  if (left.has_value()) return became_ready_.WaitFor(lock, *left, ready);
  became_ready_.Wait(lock, ready);
  return true;
}

void FutureStateBase::ExpectCallback() {
  {
    const std::lock_guard lock(mutex_);
    has_callback_ = true;
    if (!is_ready_) return;
  }
  ScheduleCallback();
}

void FutureStateBase::MarkReady() {
  bool has_callback = false;
  {
    const std::lock_guard lock(mutex_);
    is_ready_ = true;
    has_callback = has_callback_;
  }
  has_callback ? ScheduleCallback() : became_ready_.NotifyAll();
}

}  // namespace lockstep::kv::internal
