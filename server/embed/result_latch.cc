#include "server/embed/result_latch.h"

#include <utility>

#include "server/embed/simulator.h"

namespace lockstep::kv::internal {

bool ResultLatch::is_ready() const {
  const std::lock_guard lock(mutex_);
  return is_ready_;
}

void ResultLatch::CountConsumer() {
  Simulator* const simulator = Simulator::Current();
  if (simulator != nullptr && std::exchange(has_consumer_, true)) {
    simulator->ReportMisuse("takes the result of a Future twice. Call either Get or Then, and only once");
  }
}

bool ResultLatch::Wait() {
  CountConsumer();
  if (is_ready()) return true;
  const Timeout left = TimeLeft();
  std::unique_lock lock(mutex_);
  const auto ready = [this] { return is_ready_; };
  if (left.has_value()) return became_ready_.WaitFor(lock, *left, ready);
  became_ready_.Wait(lock, ready);
  return true;
}

void ResultLatch::ExpectCallback() {
  CountConsumer();
  {
    const std::lock_guard lock(mutex_);
    has_callback_ = true;
    if (!is_ready_) return;
  }
  ScheduleCallback();
}

void ResultLatch::MarkReady() {
  bool has_callback = false;
  {
    const std::lock_guard lock(mutex_);
    is_ready_ = true;
    has_callback = has_callback_;
  }
  has_callback ? ScheduleCallback() : became_ready_.NotifyAll();
}

}  // namespace lockstep::kv::internal
