#include "runtime/node/multi/request_queue.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {

Answer TimeoutAnswer() {
  return {.status = absl::UnknownError("it may have happened, or may yet: not answered within the time allowed"),
          .reason = effect::Reason::kTimedOut};
}

struct RequestQueue::Started {
  GroupId group = 0;
  RequestId id = 0;
  AnswerDone done;  // It is null once the request has been answered.
  Deadlines::iterator deadline;
};

RequestQueue::RequestQueue(EventLoop& loop, const RequestLimits& limits, Cancel cancel)
    : loop_(loop), limits_(limits), cancel_(std::move(cancel)), timer_(loop) {}

absl::Status RequestQueue::Submit(GroupId group, uint64_t bytes, int64_t timeout_micros, Start start, AnswerDone done) {
  const int64_t deadline = loop_.ReadMonotonic().micros + std::clamp<int64_t>(timeout_micros, 0, kLongestTimeoutMicros);
  const std::lock_guard lock(mutex_);
  if (is_closed_) return absl::FailedPreconditionError("this node is shutting down");
  if (!queued_.empty() && (queued_.size() >= limits_.requests_max || queued_bytes_ + bytes > limits_.bytes_max)) {
    return absl::ResourceExhaustedError("too many requests wait for this node: try again later");
  }
  queued_.push_back({group, deadline, std::move(start), std::move(done)});
  queued_bytes_ += bytes;
  // Posting under the lock orders the task before those that follow Close.
  if (queued_.size() == 1) loop_.Post([this] { StartQueued(); });
  return absl::OkStatus();
}

void RequestQueue::Close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
}

void RequestQueue::StartQueued() {
  std::vector<Queued> batch;
  {
    const std::lock_guard lock(mutex_);
    batch.swap(queued_);
    queued_bytes_ = 0;
  }
  for (Queued& queued : batch) {
    const auto request = std::make_shared<Started>();
    request->group = queued.group;
    request->done = std::move(queued.done);
    request->deadline = deadlines_.emplace_hint(deadlines_.end(), queued.deadline_micros, request);
    const absl::StatusOr<RequestId> id =
        queued.start([this, request](Answer answer) { Finish(*request, std::move(answer)); });
    if (id.ok()) {
      request->id = *id;
    } else {
      Finish(*request, {.status = id.status()});
    }
  }
  SetTimer();
}

void RequestQueue::Finish(Started& request, Answer answer) {
  if (request.done == nullptr) return;
  const AnswerDone done = std::exchange(request.done, nullptr);
  deadlines_.erase(request.deadline);
  done(std::move(answer));
}

// The timer is left alone when a request ends, so it may fire early.
void RequestQueue::SetTimer() {
  if (deadlines_.empty() || (timer_.is_set() && timer_due_micros_ <= deadlines_.begin()->first)) return;
  timer_due_micros_ = deadlines_.begin()->first;
  timer_.Set(std::max<int64_t>(0, timer_due_micros_ - loop_.ReadMonotonic().micros), [this] { Expire(); });
}

void RequestQueue::Expire() {
  const int64_t now = loop_.ReadMonotonic().micros;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const std::shared_ptr<Started> request = deadlines_.begin()->second;
    Finish(*request, TimeoutAnswer());
    if (request->id != 0) cancel_(request->group, request->id);
  }
  SetTimer();
}

void RequestQueue::AbandonAll() {
  timer_.Stop();
  while (!deadlines_.empty()) {
    Finish(*deadlines_.begin()->second, {.status = absl::UnknownError("it may have happened: this node has stopped"),
                                         .reason = effect::Reason::kHalted});
  }
}

}  // namespace lockstep::runtime
