// This file defines the handles of a watch, of a lease that is kept alive, and of a lock. kv::Client creates them.
//
// Handles are movable and thread-safe, and may outlive their client. If one of a handle's callbacks is running on
// another thread, the destructor waits for it, and no further callback starts. If that callback is itself waiting for
// the caller, in a destructor of the same client or of one of its handles, the destructor returns instead of
// deadlocking. It never waits for the cluster. A callback may use and destroy any handle, including its own.
#ifndef LOCKSTEP_SERVER_EMBED_HANDLES_H_
#define LOCKSTEP_SERVER_EMBED_HANDLES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/embed/future.h"
#include "server/kv/types.h"

namespace lockstep::kv {

namespace internal {
struct WatchState;
struct LeaseState;
struct LockState;
}  // namespace internal

// Delivers every event of a watch exactly once and in order, across disconnects and leader changes. A consumer that
// falls behind slows the stream down. The destructor cancels the watch.
class Watcher {
 public:
  explicit Watcher(std::shared_ptr<internal::WatchState> state);
  Watcher(Watcher&&) noexcept = default;
  Watcher& operator=(Watcher&& other) noexcept;
  ~Watcher();

  // Returns the next events, of which there is at least one. Only one call may wait at a time, and by default it waits
  // forever. Errors: DeadlineExceeded, after which the watch continues. Any other error ends the watch; OutOfRange
  // means that events were compacted before they could be delivered, so the keys must be read again.
  Result<WatchResponse> Next(Timeout timeout = {}) { return NextAsync(timeout).Get(); }
  Future<WatchResponse> NextAsync(Timeout timeout = {});

  // Passes each result of Next to `callback` on the callback thread, up to and including the first error.
  void Subscribe(std::function<void(Result<WatchResponse>)> callback);
  // Ends the watch. A Next that is waiting fails with Cancelled.
  void Cancel();

 private:
  std::shared_ptr<internal::WatchState> state_;
};

// LeaseHandle renews a lease in the background. The destructor stops the renewals, and the lease then expires.
class LeaseHandle {
 public:
  explicit LeaseHandle(std::shared_ptr<internal::LeaseState> state);
  LeaseHandle(LeaseHandle&&) noexcept = default;
  LeaseHandle& operator=(LeaseHandle&& other) noexcept;
  ~LeaseHandle();

  LeaseId id() const;
  // Returns false if the lease may have expired, or is known to be revoked. The method compares the lease's expiry with
  // the clock, so the result is correct even if the process has just resumed from a long pause.
  bool is_alive() const;
  // Calls `callback` when the lease is lost, or at once if it is lost already. Call it only once. The callback waits
  // for no other callback, so it may run concurrently with them, on another thread. It may block, and must not throw.
  void OnLost(std::function<void(const absl::Status& why)> callback);

 private:
  std::shared_ptr<internal::LeaseState> state_;
};

// Holds a lock, or the leadership of an election. The destructor releases it in the background.
//
// A holder can lose its lock at any time, for example during a long pause. Protect writes to the store with Guard, and
// writes to other systems with the fencing token.
class LockHandle {
 public:
  explicit LockHandle(std::shared_ptr<internal::LockState> state);
  LockHandle(LockHandle&&) noexcept = default;
  LockHandle& operator=(LockHandle&& other) noexcept;
  ~LockHandle();

  // Returns a number that is greater than the fencing token of every earlier holder of the lock. Server::Restore says
  // when that also holds across a restore.
  int64_t fencing_token() const;
  // Returns a condition for a transaction, which is true only while the lock is held.
  Compare Guard() const;
  // The next two methods return the key that exists while the lock is held, and that key's lease.
  const std::string& key() const;
  LeaseId lease() const;

  // is_held and OnLost behave like LeaseHandle::is_alive and LeaseHandle::OnLost. Unlock does not count as a loss.
  bool is_held() const;
  void OnLost(std::function<void(const absl::Status& why)> callback);

  // Replaces the value that Client::Leader returns. Errors: FailedPrecondition if the leadership is lost.
  Result<Empty> Proclaim(std::string value, Timeout timeout = {}) {
    return ProclaimAsync(std::move(value), timeout).Get();
  }
  Future<Empty> ProclaimAsync(std::string value, Timeout timeout = {});

  // Releases the lock, or resigns the leadership. If the call fails, the lock is released when its time to live
  // expires. Errors: FailedPrecondition if the lock was already lost or released.
  Result<Empty> Unlock(Timeout timeout = {}) { return UnlockAsync(timeout).Get(); }
  Future<Empty> UnlockAsync(Timeout timeout = {});

 private:
  std::shared_ptr<internal::LockState> state_;
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_EMBED_HANDLES_H_
