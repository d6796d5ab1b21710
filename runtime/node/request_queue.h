// RequestQueue carries requests from any thread to an event loop, and answers each of them exactly once.
//
// Requests that arrive together wake the loop once and start in the same iteration, so that they share a log write.
#ifndef LOCKSTEP_RUNTIME_NODE_REQUEST_QUEUE_H_
#define LOCKSTEP_RUNTIME_NODE_REQUEST_QUEUE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/bytes.h"
#include "runtime/driver/requests.h"
#include "runtime/posix/loop_thread.h"

namespace lockstep::runtime {

// Returns the answer to a request that has exceeded its timeout.
Answer TimeoutAnswer();

class RequestQueue {
 public:
  // Starts a request on the event loop. It either returns an error, or ensures that the AnswerDone callback is called
  // once. It returns the id with which the request can be cancelled, or kNotCancellable.
  using Start = std::function<absl::StatusOr<RequestId>(SharedBytes payload, AnswerDone)>;
  using Cancel = std::function<void(uint64_t group, RequestId)>;

  static constexpr RequestId kNotCancellable = 0;

  // `limits` bound the number and total bytes of the requests that are still queued. `thread` must outlive this object,
  // and must have stopped before this object is destroyed. If `defers_callbacks` is set, Submit's callbacks go through
  // LoopThread::Defer.
  RequestQueue(LoopThread& thread, const RequestLimits& limits, bool defers_callbacks, Cancel cancel);

  // Queues a request whose `payload` is passed to `start`. `done` runs on the loop, and gets TimeoutAnswer if the
  // timeout expires first. This method is thread-safe. Errors, after which `done` does not run: ResourceExhausted;
  // InvalidArgument if it is null; FailedPrecondition once the thread is stopping.
  absl::Status Submit(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start, AnswerDone done);
  // Works like Submit, but returns a future, which also carries the errors.
  template <typename Result>
  std::future<Result> Begin(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start) {
    const auto promise = std::make_shared<std::promise<Result>>();
    std::future<Result> future = promise->get_future();
    const auto done = [promise](Answer answer) { promise->set_value(std::move(answer)); };
    absl::Status status = Push({group, Deadline(timeout_micros), std::move(payload), std::move(start), done});
    if (!status.ok()) done({.status = std::move(status)});
    return future;
  }
  // Works like Begin, but waits. `start` may run after the timeout, so it must not refer to the caller's variables.
  Answer Await(uint64_t group, SharedBytes payload, int64_t timeout_micros, Start start);
  // Returns the loop's time at which a timeout that starts now expires. This method is thread-safe.
  int64_t Deadline(int64_t timeout_micros) const;
  // Answers all requests that have started, without cancelling them. Call it on the loop.
  void AbandonAll();

 private:
  struct Queued {
    uint64_t group = 0;
    int64_t deadline_micros = 0;
    SharedBytes payload;
    Start start;
    AnswerDone done;
    bool is_deferred = false;
  };
  struct Slot {
    uint32_t generation = 0;  // Increases each time a request completes and frees this Slot for reuse.
    uint64_t group = 0;
    RequestId id = 0;
    int64_t deadline_micros = 0;
    AnswerDone done;  // The callback is null while this Slot holds no request.
    bool is_deferred = false;
  };

  absl::Status Push(Queued request);
  void StartQueued();
  void Finish(uint32_t index, uint32_t generation, Answer answer);
  void Expire();
  void ExpireAt(int64_t micros);

  LoopThread& thread_;
  EventLoop& loop_;
  const RequestLimits limits_;
  const bool defers_callbacks_;
  const Cancel cancel_;

  std::mutex mutex_;  // The mutex guards the next two members.
  std::vector<Queued> queued_;
  uint64_t queued_bytes_ = 0;

  // The containers below are reused, so starting and ending a request allocates nothing. Timeouts are rare, and are
  // found by scanning `slots_`.
  std::vector<Queued> starting_;
  std::deque<Slot> slots_;
  std::vector<uint32_t> free_slots_;
  Timer timer_;
  int64_t timer_due_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_REQUEST_QUEUE_H_
