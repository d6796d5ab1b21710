#include "server/embed/callback_gates.h"

#include <algorithm>

namespace lockstep::kv::internal {

using runtime::threading::CurrentThreadId;

bool CallbackGates::Pass(const Gate& gate, const std::function<void()>& callback) {
  std::unique_lock lock(mutex_);
  if (gate.is_closed) return false;
  const auto entry = running_.emplace(&gate, CurrentThreadId());
  lock.unlock();
  callback();
  lock.lock();
  running_.erase(entry);
  changed_.NotifyAll();
  return true;
}

void CallbackGates::Close(Gate& gate) {
  std::unique_lock lock(mutex_);
  gate.is_closed = true;
  waiting_[CurrentThreadId()] = &gate;
  changed_.Wait(lock, [&] { return !running_.contains(&gate) || WaitsForCaller(gate); });
  waiting_.erase(CurrentThreadId());
}

void CallbackGates::AwaitAll(const std::function<void()>& wait) {
  std::unique_lock lock(mutex_);
  awaiting_all_ = CurrentThreadId();
  changed_.NotifyAll();
  lock.unlock();
  wait();
  lock.lock();
  awaiting_all_ = 0;
}

// The recursion ends, because a thread that would close a cycle does not wait.
bool CallbackGates::WaitsForCaller(const Gate& gate) const {
  const auto is_caller = [](const auto& entry) { return entry.second == CurrentThreadId(); };
  const auto entry = running_.find(&gate);
  if (entry == running_.end()) return false;
  if (is_caller(*entry)) return true;
  if (entry->second == awaiting_all_) return callback_thread_.is_current() || std::ranges::any_of(running_, is_caller);
  const auto next = waiting_.find(entry->second);
  return next != waiting_.end() && WaitsForCaller(*next->second);
}

}  // namespace lockstep::kv::internal
