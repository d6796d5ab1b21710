// Future is the result of an asynchronous call of the key-value API.
#ifndef LOCKSTEP_SERVER_EMBED_FUTURE_H_
#define LOCKSTEP_SERVER_EMBED_FUTURE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "runtime/posix/thread_primitives.h"
#include "server/kv/result.h"

namespace lockstep::kv {

// A Timeout limits the time that a call may take. If it has no value, the call's default applies.
using Timeout = std::optional<std::chrono::milliseconds>;
inline constexpr std::chrono::milliseconds kNoTimeout = std::chrono::milliseconds::max();

namespace internal {

class FutureStateBase {
 public:
  virtual ~FutureStateBase() = default;

  bool is_ready() const;
  // Waits for the result. Returns false if there is still no result well after the call's deadline, which means that
  // the event loop thread is stalled.
  bool Wait();
  // Makes this object call its ScheduleCallback method once the result is ready. That method schedules the user's
  // completion callback.
  void ExpectCallback();
  virtual void Cancel() = 0;

 protected:
  void MarkReady();
  virtual void ScheduleCallback() = 0;
  // Returns how long Wait may block.
  virtual Timeout TimeLeft() const = 0;

 private:
  void CountConsumer();

  mutable std::mutex mutex_;
  runtime::threading::Condition became_ready_;
  bool is_ready_ = false;
  bool has_callback_ = false;
  bool has_consumer_ = false;  // This is set only in the simulator.
};

template <typename T>
struct FutureState : FutureStateBase {
  std::optional<Result<T>> result;
  std::function<void(Result<T>)> callback;
};

}  // namespace internal

// A Future delivers the result of one call. Call either Get or Then, and only once. Destroying a Future does not cancel
// the call.
template <typename T>
class [[nodiscard]] Future {
 public:
  explicit Future(std::shared_ptr<internal::FutureState<T>> state) : state_(std::move(state)) {}
  Future(Future&&) noexcept = default;
  Future& operator=(Future&&) noexcept = default;

  // Returns true if Get would not block.
  bool is_ready() const { return state_->is_ready(); }

  // Waits for the result.
  Result<T> Get() {
    if (state_->Wait()) return *std::move(state_->result);
    return Failure{absl::DeadlineExceededError("the call has timed out, and its thread is stalled"), Outcome::kUnknown};
  }

  // Passes the result to `callback`, exactly once, on the client's callback thread. Callbacks run one at a time. They
  // may make any call, also a blocking one, and never delay the server. They must not throw. Once the client has
  // been destroyed, `callback` runs on the calling thread.
  void Then(std::function<void(Result<T>)> callback) {
    state_->callback = std::move(callback);
    state_->ExpectCallback();
  }

  // Makes the call fail with Cancelled, unless it has finished. The outcome says whether it may have taken effect.
  // Another thread may call it during Get.
  void Cancel() { state_->Cancel(); }

 private:
  std::shared_ptr<internal::FutureState<T>> state_;
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_EMBED_FUTURE_H_
