#include "extras/groups/host/tick_scheduler.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {
namespace {

// The id of a task that runs on a tick has this top bit set. The next 31 bits are a serial number, and the low
// 32 bits are the task's index in `slots_`.
constexpr TaskId kTickTask = TaskId{1} << 63;

// Returns the first multiple of `period` that is above `micros`, which may be negative.
int64_t NextMultiple(int64_t micros, int64_t period) { return micros - (micros % period + period) % period + period; }

}  // namespace

TickScheduler::TickScheduler(const Clock& clock, Scheduler& inner, int64_t tick_micros)
    : clock_(clock), inner_(inner), tick_micros_(tick_micros), timer_(inner) {}

TaskId TickScheduler::RunAfter(int64_t delay_micros, Task task) {
  if (delay_micros <= 0) return inner_.RunAfter(0, std::move(task));
  return Add(NextMultiple(now_micros() + delay_micros - 1, tick_micros_), std::move(task));
}

TaskId TickScheduler::Aligned::RunAfter(int64_t delay_micros, Task task) {
  if (delay_micros <= 0) return owner_.RunAfter(0, std::move(task));
  return owner_.Add(NextMultiple(owner_.now_micros(), delay_micros), std::move(task));
}

void TickScheduler::Cancel(TaskId id) {
  if ((id & kTickTask) == 0) return inner_.Cancel(id);
  const auto index = static_cast<uint32_t>(id);
  if (index < slots_.size() && slots_[index].id == id) Take(index);
}

TaskId TickScheduler::Add(int64_t due_micros, Task task) {
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const uint32_t index = free_slots_.back();
  free_slots_.pop_back();
  const TaskId id = kTickTask | TaskId{++serial_} << 32 | index;
  const auto at = ticks_.try_emplace(due_micros).first;
  Tick& tick = at->second;
  slots_[index] = {id, std::move(task), at, tick.last, kNoSlot};
  (tick.last == kNoSlot ? tick.first : slots_[tick.last].next) = index;
  tick.last = index;
  if (due_micros < armed_micros_) Arm();
  return id;
}

Task TickScheduler::Take(uint32_t index) {
  Slot& slot = slots_[index];
  Tick& tick = slot.tick->second;
  (slot.previous == kNoSlot ? tick.first : slots_[slot.previous].next) = slot.next;
  (slot.next == kNoSlot ? tick.last : slots_[slot.next].previous) = slot.previous;
  if (tick.first == kNoSlot) ticks_.erase(slot.tick);
  slot.id = 0;
  free_slots_.push_back(index);
  return std::exchange(slot.task, nullptr);
}

// Sets the timer for the earliest tick. Cancelling a task does not reset the timer, so the timer may fire once
// with nothing to run.
void TickScheduler::Arm() {
  armed_micros_ = ticks_.empty() ? INT64_MAX : ticks_.begin()->first;
  if (!ticks_.empty()) timer_.Set(std::max<int64_t>(armed_micros_ - now_micros(), 0), [this] { RunDue(); });
}

void TickScheduler::RunDue() {
  const int64_t now = now_micros();
  const auto alive = lifetime_.alive();
  while (!ticks_.empty() && ticks_.begin()->first <= now) {
    Take(ticks_.begin()->second.first)();
    if (!*alive) return;
  }
  Arm();
}

}  // namespace lockstep::runtime
