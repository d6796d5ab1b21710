#include "runtime/node/request_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/posix/call_timeout.h"

namespace lockstep::runtime {

Answer TimeoutAnswer() {
  return {.status = absl::UnknownError("the outcome is unknown: the request timed out, and may still take effect"),
          .reason = effect::Reason::kTimedOut};
}

RequestQueue::RequestQueue(LoopThread& thread, const RequestLimits& limits, bool defers_callbacks, Cancel cancel)
    : thread_(thread),
      loop_(thread.loop()),
      limits_(limits),
      defers_callbacks_(defers_callbacks),
      cancel_(std::move(cancel)),
      timer_(loop_) {}

int64_t RequestQueue::Deadline(int64_t timeout_micros) const {
  return loop_.ReadMonotonic().micros + std::clamp<int64_t>(timeout_micros, 0, CallTimeout::kMicrosMax);
}

absl::Status RequestQueue::Submit(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start,
                                  AnswerDone done) {
  if (done == nullptr) return absl::InvalidArgumentError("the callback is null");
  return Push(
      {group, Deadline(timeout_micros), std::move(payload), std::move(start), std::move(done), defers_callbacks_});
}

Answer RequestQueue::Await(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start) {
  if (absl::Status status = thread_.CheckMayWait(); !status.ok()) return {.status = std::move(status)};
  std::future<Answer> future = Begin<Answer>(group, std::move(payload), timeout_micros, std::move(start));
  // The calling thread enforces the timeout too, so that the call returns even if the event loop is stuck.
  const std::chrono::microseconds timeout(std::clamp<int64_t>(timeout_micros, 0, CallTimeout::kMicrosMax));
  return future.wait_for(timeout) == std::future_status::ready ? future.get() : TimeoutAnswer();
}

absl::Status RequestQueue::Push(Queued request) {
  const uint64_t bytes = request.payload.size();
  const std::lock_guard lock(mutex_);
  if (!queued_.empty() && (queued_.size() >= limits_.requests_max || queued_bytes_ + bytes > limits_.bytes_max)) {
    return absl::ResourceExhaustedError("this node has too many pending requests: try again later");
  }
  absl::Status status = queued_.empty() ? thread_.Post([this] { StartQueued(); }) : thread_.CheckRunning();
  if (!status.ok()) return status;
  queued_.push_back(std::move(request));
  queued_bytes_ += bytes;
  return status;
}

void RequestQueue::StartQueued() {
  {
    const std::lock_guard lock(mutex_);
    starting_.swap(queued_);
    queued_bytes_ = 0;
  }
  for (Queued& queued : starting_) {
    if (free_slots_.empty()) {
      free_slots_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.emplace_back();
    }
    const uint32_t index = free_slots_.back();
    free_slots_.pop_back();
    Slot& slot = slots_[index];
    const uint32_t generation = slot.generation;
    slot = {generation, queued.group, 0, queued.deadline_micros, std::move(queued.done), queued.is_deferred};
    ExpireAt(queued.deadline_micros);
    const absl::StatusOr<RequestId> id =
        queued.start(std::move(queued.payload),
                     [this, index, generation](Answer answer) { Finish(index, generation, std::move(answer)); });
    if (id.ok()) {
      slot.id = *id;
    } else {
      Finish(index, generation, {.status = id.status()});
    }
  }
  starting_.clear();
}

void RequestQueue::Finish(uint32_t index, uint32_t generation, Answer answer) {
  Slot& slot = slots_[index];
  if (slot.generation != generation) return;
  ++slot.generation;
  free_slots_.push_back(index);
  AnswerDone done = std::exchange(slot.done, nullptr);
  if (!slot.is_deferred) return done(std::move(answer));
  thread_.Defer([done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
}

// Makes sure that Expire runs no later than `micros`. The timer is not reset when a request completes, so it may fire
// when no request has expired.
void RequestQueue::ExpireAt(int64_t micros) {
  if (timer_.is_set() && timer_due_micros_ <= micros) return;
  timer_due_micros_ = micros;
  timer_.Set(std::max<int64_t>(0, micros - loop_.ReadMonotonic().micros), [this] { Expire(); });
}

void RequestQueue::Expire() {
  // This method scans all of `slots_` for expired requests. The next scan waits at least one microsecond for every
  // kSlotsPerMicro elements, so that scanning takes only a small share of the event loop's time.
  constexpr size_t kSlotsPerMicro = 10;
  const int64_t now = loop_.ReadMonotonic().micros;
  int64_t next = INT64_MAX;
  for (uint32_t index = 0; index < slots_.size(); ++index) {
    const Slot& slot = slots_[index];
    if (slot.done == nullptr) continue;
    if (slot.deadline_micros > now) {
      next = std::min(next, slot.deadline_micros);
      continue;
    }
    Finish(index, slot.generation, TimeoutAnswer());
    if (slot.id != kNotCancellable) cancel_(slot.group, slot.id);
  }
  if (next != INT64_MAX) ExpireAt(std::max(next, now + static_cast<int64_t>(slots_.size() / kSlotsPerMicro)));
}

void RequestQueue::AbandonAll() {
  timer_.Stop();
  for (uint32_t index = 0; index < slots_.size(); ++index) {
    if (slots_[index].done == nullptr) continue;
    Finish(index, slots_[index].generation,
           {.status = absl::UnknownError("the outcome is unknown: this node has stopped"),
            .reason = effect::Reason::kHalted});
  }
}

}  // namespace lockstep::runtime
