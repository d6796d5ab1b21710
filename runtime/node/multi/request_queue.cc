#include "runtime/node/multi/request_queue.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {

Answer TimeoutAnswer() {
  return {.status = absl::UnknownError("the outcome is unknown: the request timed out, and may still take effect"),
          .reason = effect::Reason::kTimedOut};
}

RequestQueue::RequestQueue(EventLoop& loop, const RequestLimits& limits, Cancel cancel)
    : loop_(loop), limits_(limits), cancel_(std::move(cancel)), timer_(loop) {}

absl::Status RequestQueue::Submit(GroupId group, SharedBytes payload, int64_t timeout_micros, Start start,
                                  AnswerDone done) {
  const uint64_t bytes = payload.size();
  const int64_t deadline = loop_.ReadMonotonic().micros + std::clamp<int64_t>(timeout_micros, 0, kLongestTimeoutMicros);
  const std::lock_guard lock(mutex_);
  if (is_closed_) return absl::FailedPreconditionError("this node is shutting down");
  if (!queued_.empty() && (queued_.size() >= limits_.requests_max || queued_bytes_ + bytes > limits_.bytes_max)) {
    return absl::ResourceExhaustedError("this node has too many pending requests: try again later");
  }
  queued_.push_back({group, deadline, std::move(payload), std::move(start), std::move(done)});
  queued_bytes_ += bytes;
  // Post StartQueued while holding the lock, so that it runs before any event loop task that is posted after Close.
  if (queued_.size() == 1) loop_.Post([this] { StartQueued(); });
  return absl::OkStatus();
}

void RequestQueue::Close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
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
    slot = {generation, queued.group, 0, queued.deadline_micros, std::move(queued.done)};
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
  std::exchange(slot.done, nullptr)(std::move(answer));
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
    if (slot.id != 0) cancel_(slot.group, slot.id);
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
