// RequestQueue carries requests from any thread to an event loop, and answers each of them exactly once.
//
// Requests that arrive together wake the loop once and start in the same iteration, so that they share a log write.
#ifndef LOCKSTEP_RUNTIME_NODE_MULTI_REQUEST_QUEUE_H_
#define LOCKSTEP_RUNTIME_NODE_MULTI_REQUEST_QUEUE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/bytes.h"
#include "runtime/driver/requests.h"
#include "runtime/multi/group_id.h"
#include "runtime/posix/event_loop.h"

namespace lockstep::runtime {

// Longer timeouts are clamped to this value, about a century, so that adding the current time cannot overflow.
inline constexpr int64_t kLongestTimeoutMicros = int64_t{3'000'000'000} * 1'000'000;

// Returns the answer to a request that has exceeded its timeout.
Answer TimeoutAnswer();

class RequestQueue {
 public:
  // Starts a request on the event loop. It either returns an error, or ensures that the AnswerDone callback is called
  // once. If it returns an id other than 0, the request can be cancelled with that id.
  using Start = std::function<absl::StatusOr<RequestId>(SharedBytes payload, AnswerDone)>;
  using Cancel = std::function<void(GroupId, RequestId)>;

  // `limits` bound the number and total bytes of the requests that are still queued. `loop` must outlive this object,
  // and must not run after this object is destroyed.
  RequestQueue(EventLoop& loop, const RequestLimits& limits, Cancel cancel);

  // Queues a request whose `payload` is passed to `start`. `done` runs on the loop, and gets TimeoutAnswer if the
  // timeout expires first. This method is thread-safe. Errors, after which `done` does not run: ResourceExhausted;
  // FailedPrecondition after Close.
  absl::Status Submit(GroupId group, SharedBytes payload, int64_t timeout_micros, Start start, AnswerDone done);
  // Refuses later requests. Requests that are already queued start before any task that is posted to the event loop
  // afterwards. This method is thread-safe.
  void Close();
  // Answers all requests that have started, without cancelling them. Call it on the loop.
  void AbandonAll();

 private:
  struct Queued {
    GroupId group = 0;
    int64_t deadline_micros = 0;
    SharedBytes payload;
    Start start;
    AnswerDone done;
  };
  struct Slot {
    uint32_t generation = 0;  // Increases each time a request completes and frees this Slot for reuse.
    GroupId group = 0;
    RequestId id = 0;
    int64_t deadline_micros = 0;
    AnswerDone done;  // The callback is null while this Slot holds no request.
  };

  void StartQueued();
  void Finish(uint32_t index, uint32_t generation, Answer answer);
  void Expire();
  void ExpireAt(int64_t micros);

  EventLoop& loop_;
  const RequestLimits limits_;
  const Cancel cancel_;

  std::mutex mutex_;  // The mutex guards the next three members.
  std::vector<Queued> queued_;
  uint64_t queued_bytes_ = 0;
  bool is_closed_ = false;

  // The containers below are reused, so starting and ending a request allocates nothing. Timeouts are rare, and are
  // found by scanning `slots_`.
  std::vector<Queued> starting_;
  std::deque<Slot> slots_;
  std::vector<uint32_t> free_slots_;
  Timer timer_;
  int64_t timer_due_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_MULTI_REQUEST_QUEUE_H_
