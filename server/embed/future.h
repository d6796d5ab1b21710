// Future is the result of an asynchronous call of the key-value API.
#ifndef LOCKSTEP_SERVER_EMBED_FUTURE_H_
#define LOCKSTEP_SERVER_EMBED_FUTURE_H_

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "server/kv/types.h"

namespace lockstep::kv {

// A Timeout limits the time that a call may take. If it has no value, the call's default applies.
using Timeout = std::optional<std::chrono::milliseconds>;
inline constexpr std::chrono::milliseconds kNoTimeout = std::chrono::milliseconds::max();

namespace internal {

// FutureState is what a Future shares with its call.
template <typename T>
class FutureState {
 public:
  virtual ~FutureState() = default;

  virtual bool is_ready() const = 0;
  // Waits for `result`. Returns false if there is still none well after the call's deadline, which means that the event
  // loop thread is stalled.
  virtual bool Wait() = 0;
  // Schedules `callback` once the result is ready.
  virtual void ExpectCallback() = 0;
  virtual void Cancel() = 0;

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
