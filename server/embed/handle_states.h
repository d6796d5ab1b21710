// This file defines the state that a handle (handles.h) shares with the event loop and with the callback thread.
#ifndef LOCKSTEP_SERVER_EMBED_HANDLE_STATES_H_
#define LOCKSTEP_SERVER_EMBED_HANDLE_STATES_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "server/embed/dispatcher.h"
#include "server/kv/contender.h"
#include "server/kv/lease_keeper.h"
#include "server/kv/watch_stream.h"

namespace lockstep::kv::internal {

// The watch, lease renewal or lock behind a handle is an Activity that belongs to the event loop. Therefore only the
// loop's thread may call weak_ptr::lock on the pointers in a HandleState or its subclasses.
struct HandleState {
  explicit HandleState(std::shared_ptr<Dispatcher> owner) : dispatcher(std::move(owner)) {}

  // Runs a user's callback and returns true. Once Silence has been called, it skips the callback and returns false.
  bool RunCallback(const std::function<void()>& callback);
  // Prevents later callbacks of this handle, and waits for a running one as CallbackGates::Close does.
  void Silence();
  void AbortActivity();

  const std::shared_ptr<Dispatcher> dispatcher;
  std::weak_ptr<Activity> activity;
  CallbackGates::Gate gate;
  SpanId lock_span = 0;
};

struct WatchState : HandleState {
  using HandleState::HandleState;

  std::weak_ptr<WatchStream> stream;
  std::function<void(Result<WatchResponse>)> subscriber;
};

struct LeaseState : HandleState, std::enable_shared_from_this<LeaseState> {
  using HandleState::HandleState;

  // Returns the callbacks through which the event loop reports renewals and the loss of the lease to this object.
  LeaseEvents Events();
  bool is_alive() const { return dispatcher->now() < expiry_micros; }
  void OnLost(std::function<void(const absl::Status&)> callback);
  // Calls `on_lost` if the lease has been lost and the callback has been set.
  void ReportLoss(std::unique_lock<std::mutex> lock);

  LeaseId id = 0;
  std::atomic<int64_t> expiry_micros = 0;
  std::mutex mutex;
  absl::Status loss;  // The mutex guards this field and the next.
  std::function<void(const absl::Status&)> on_lost;
};

struct LockState : LeaseState {
  using LeaseState::LeaseState;

  Ownership ownership;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_HANDLE_STATES_H_
