#include "runtime/node/request_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/posix/call_timeout.h"
#include "runtime/posix/simulator.h"

namespace lockstep::runtime {
namespace {

// Each AdmissionQueue takes its target latency as a fixed fraction of this time, and measures anew after being idle for
// this long. It is the same for all groups, whatever their options.
constexpr int64_t kAdmissionScaleMicros = 250'000;
constexpr size_t kIdleLanesMax = 1024;

// A thread that has ever made a call without waiting for it may rely on the order of its requests.
thread_local bool has_pipelined = false;

Answer OverloadAnswer() {
  return {.status = absl::ResourceExhaustedError(
              "this node is overloaded, and has not executed the request: try again later"),
          .reason = effect::Reason::kQuotaExceeded};
}

}  // namespace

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
                                  AnswerDone done, std::string_view verb) {
  if (done == nullptr) return absl::InvalidArgumentError("the callback is null");
  return Push(
      {group, Deadline(timeout_micros), std::move(payload), std::move(start), std::move(done), defers_callbacks_},
      verb);
}

Answer RequestQueue::Await(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start,
                           std::string_view verb) {
  if (absl::Status status = thread_.CheckMayWait(); !status.ok()) return {.status = std::move(status)};
  std::future<Answer> future = PushWithFuture<Answer>({.group = group,
                                                       .deadline_micros = Deadline(timeout_micros),
                                                       .payload = std::move(payload),
                                                       .start = std::move(start),
                                                       .may_overtake = !OfThisThread(has_pipelined)},
                                                      verb);
  // The calling thread enforces the timeout too, so that the call returns even if the event loop is stuck.
  const std::chrono::microseconds timeout(std::clamp<int64_t>(timeout_micros, 0, CallTimeout::kMicrosMax));
  return future.wait_for(timeout) == std::future_status::ready ? future.get() : TimeoutAnswer();
}

absl::Status RequestQueue::Push(Queued request, std::string_view verb) {
  const SpanId span = BeginRequest(verb, request.payload.view());
  if (span == 0) return Enqueue(std::move(request));
  request.done = [span, done = std::move(request.done)](Answer answer) {
    EndRequest(span, lockstep::Answer(answer).outcome, answer.status, answer.reply);
    done(std::move(answer));
  };
  absl::Status status = Enqueue(std::move(request));
  if (!status.ok()) EndRequest(span, Outcome::kRefused, status, "");
  return status;
}

absl::Status RequestQueue::Enqueue(Queued request) {
  OfThisThread(has_pipelined) = !request.may_overtake;
  const uint64_t bytes = request.payload.size();
  const std::lock_guard lock(mutex_);
  const bool is_full = queued_.size() >= limits_.requests_max || queued_bytes_ + bytes > limits_.bytes_max;
  if (is_full && !queued_.empty() && !request.may_overtake) {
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
  if (lanes_.size() > 2 * busy_lanes_ + kIdleLanesMax) {
    std::erase_if(lanes_, [](const auto& lane) { return lane.second.is_idle(); });
    busy_lanes_ = lanes_.size();
  }
  const int64_t now = loop_.ReadMonotonic().micros;
  for (Queued& queued : starting_) {
    if (free_slots_.empty()) {
      free_slots_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.emplace_back();
    }
    const uint32_t index = free_slots_.back();
    free_slots_.pop_back();
    Slot& slot = slots_[index];
    AdmissionQueue& lane =
        lanes_.try_emplace({queued.group, queued.start.target_type()}, loop_, loop_, kAdmissionScaleMicros)
            .first->second;
    slot = {slot.generation, std::move(queued)};
    Admit(index, lane, now);
  }
  starting_.clear();
}

void RequestQueue::Admit(uint32_t index, AdmissionQueue& lane, int64_t now) {
  const Slot& slot = slots_[index];
  const Queued& request = slot.request;
  const uint32_t generation = slot.generation;
  ++waiting_;
  waiting_bytes_ += request.payload.size();
  if (request.deadline_micros <= now) return Finish(index, generation, TimeoutAnswer());
  ExpireAt(request.deadline_micros);
  const AdmissionQueue::Request asked{.source = request.may_overtake ? 1U : 0U,
                                      .bytes = request.payload.size(),
                                      .timeout_micros = request.deadline_micros - now,
                                      .is_ordered = !request.may_overtake};
  if (const AdmissionQueue::Turn turn = lane.TryEnter(asked)) return StartAdmitted(index, turn);
  // A call that blocks its thread needs no limit, and must not be refused because others pipeline theirs.
  if (!request.may_overtake && (waiting_ > limits_.requests_max || waiting_bytes_ > limits_.bytes_max)) {
    return Finish(index, generation, OverloadAnswer());
  }
  lane.Wait(asked, [this, index, generation](const AdmissionQueue::Turn& turn) {
    // The node may be shutting down, after which AbandonAll answers the waiting requests.
    if (slots_[index].generation != generation || !thread_.CheckRunning().ok()) return false;
    turn != nullptr ? StartAdmitted(index, turn) : Finish(index, generation, OverloadAnswer());
    return turn != nullptr;
  });
}

void RequestQueue::StartAdmitted(uint32_t index, const AdmissionQueue::Turn& turn) {
  Slot& slot = slots_[index];
  const uint32_t generation = slot.generation;
  slot.turn = turn;
  --waiting_;
  waiting_bytes_ -= slot.request.payload.size();
  const Start start = std::exchange(slot.request.start, nullptr);
  const absl::StatusOr<RequestId> id = start(std::move(slot.request.payload), [this, index, generation](Answer answer) {
    Finish(index, generation, std::move(answer));
  });
  if (!id.ok()) return Finish(index, generation, {.status = id.status()});
  slot.id = *id;
}

void RequestQueue::Finish(uint32_t index, uint32_t generation, Answer answer) {
  Slot& slot = slots_[index];
  if (slot.generation != generation) return;
  ++slot.generation;
  free_slots_.push_back(index);
  if (slot.turn != nullptr) {
    // An error with an index is the state machine's own answer.
    std::exchange(slot.turn, nullptr)->Finish(answer.ok() || answer.index != 0);
  } else {
    --waiting_;
    waiting_bytes_ -= std::exchange(slot.request.payload, {}).size();
    slot.request.start = nullptr;
  }
  AnswerDone done = std::exchange(slot.request.done, nullptr);
  if (!slot.request.is_deferred) return done(std::move(answer));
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
    if (slot.request.done == nullptr) continue;
    if (slot.request.deadline_micros > now) {
      next = std::min(next, slot.request.deadline_micros);
      continue;
    }
    Finish(index, slot.generation, TimeoutAnswer());
    if (slot.id != kNotCancellable) cancel_(slot.request.group, slot.id);
  }
  if (next != INT64_MAX) ExpireAt(std::max(next, now + static_cast<int64_t>(slots_.size() / kSlotsPerMicro)));
}

void RequestQueue::AbandonAll() {
  timer_.Stop();
  for (uint32_t index = 0; index < slots_.size(); ++index) {
    if (slots_[index].request.done == nullptr) continue;
    Finish(index, slots_[index].generation,
           {.status = absl::UnknownError("the outcome is unknown: this node has stopped"),
            .reason = effect::Reason::kHalted});
  }
}

}  // namespace lockstep::runtime
