// Caller makes a client's calls. It enforces deadlines, logs in, retries what is safe to retry on the next endpoint,
// and determines the outcome of a call that fails. It also owns the client's long-lived activities, such as watches.
//
// Everything runs on the scheduler's thread. Deadlines are monotonic times in microseconds. A callback runs exactly
// once; if a call is refused at once, its callback may run before the method returns. Destroying the Caller drops the
// callbacks that have not run.
#ifndef LOCKSTEP_SERVER_KV_CALLER_H_
#define LOCKSTEP_SERVER_KV_CALLER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "server/kv/endpoints.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

// This deadline lies thousands of years ahead, and arithmetic with it does not overflow.
inline constexpr int64_t kNever = int64_t{1} << 58;
// Each internal RPC, such as a login or one step of acquiring a lock, has at least this timeout.
inline constexpr int64_t kStepMicros = 5'000'000;

template <typename T>
using Done = std::function<void(Result<T>)>;

struct Method {
  enum class Effect : uint8_t {
    kRead,
    kRepeatable,  // A second execution does no harm, so the call is retried even if it may have run.
    kWrite,       // The call is retried only if it has certainly had no effect.
  };

  std::string_view name;
  Effect effect = Effect::kWrite;
  // If true, a member that finds no leader refuses the call in time, so the client knows that the call had no effect.
  bool needs_leader = true;
};

// Attempts holds the state that a call or a stream keeps from one attempt to the next.
struct Attempts {
  size_t endpoint = 0;
  uint64_t token_generation = 0;
  int failures = 0;
};

class Caller;
class LeaseKeeper;

// An Activity is work that spans several calls, such as a watch. Caller::Spawn creates it.
class Activity {
 public:
  virtual ~Activity() = default;
  // Ends this multi-call operation (such as a watch), and reports `why` to whoever waits for it. It does nothing if
  // the operation has already ended.
  void Abort(const absl::Status& why);

 protected:
  explicit Activity(Caller& caller) : caller_(caller) {}

  virtual void Start() = 0;
  // Called by Abort to end the activity. By then, the callbacks that `lifetime_` guards are disabled.
  virtual void OnAborted(const absl::Status& why) = 0;
  // Marks this multi-call operation as ended, which disables the callbacks that `lifetime_` guards. The Caller drops
  // its reference to this object in a later task.
  void Retire();
  bool has_ended() const { return lifetime_.has_ended(); }

  Caller& caller_;
  runtime::Lifetime lifetime_;

 private:
  friend class Caller;
  uint64_t number_ = 0;
};

class Caller {
 public:
  // A CallDone receives the result of an RPC. `response` is valid only during the callback, and only on success.
  using CallDone = std::function<void(const Failure& failure, std::string_view response)>;
  // A Retry callback receives OK when the next attempt may start, or the error of a login that has failed permanently.
  using Retry = std::function<void(const absl::Status&)>;

  // `clock` and `scheduler` outlive this object.
  Caller(const runtime::Clock& clock, runtime::Scheduler& scheduler, std::unique_ptr<Endpoints> endpoints,
         Credentials credentials);
  ~Caller();

  // Sends one message and expects one response.
  void Call(const Method& method, std::string request, int64_t deadline, CallDone done);

  // Returns the deadline for an internal RPC that starts now. It is later while the servers are slow to respond.
  int64_t StepDeadline() const;

  // Declares that the password of `user` may become `password` at any moment.
  void ExpectPassword(const std::string& user, const std::string& password);
  // Holds each call back for `draw_delay()` microseconds, as a failed attempt would. The simulator uses this.
  void DelayCalls(std::function<int64_t()> draw_delay) { draw_delay_ = std::move(draw_delay); }

  // ---- Streams.

  // A watch stops reading while this many bytes of its events wait for their consumer. The simulator lowers the limit.
  size_t watch_queue_bytes() const { return watch_queue_bytes_; }
  void set_watch_queue_bytes(size_t bytes) { watch_queue_bytes_ = bytes; }

  // Opens an RPC on the current endpoint, with the current auth token.
  std::unique_ptr<server::OpenRpc> Open(server::RpcRequest request, Attempts& attempts, server::RpcHandler& handler);
  // Handles a failed attempt. Returns false if a retry cannot succeed. Otherwise it returns true, and calls `retry`
  // after a login or a backoff.
  bool Recover(Attempts& attempts, const server::RpcStatus& status, Retry retry);

  // Creates and starts an activity. After Shutdown, it aborts the activity instead.
  template <typename T, typename... Arguments>
  std::shared_ptr<T> Spawn(Arguments&&... arguments) {
    auto activity = std::make_shared<T>(*this, std::forward<Arguments>(arguments)...);
    Adopt(activity);
    return activity;
  }

  // ---- Cancellation.

  // Calls and activities are numbered in the order in which they start. A Span holds the numbers after `after`, up to
  // and including `last`.
  struct Span {
    uint64_t after = 0;
    uint64_t last = 0;
  };
  // Runs `start`, and returns the calls and activities that it has started.
  template <typename Start>
  Span Collect(const Start& start) {
    const uint64_t after = last_number_;
    start();
    return {after, last_number_};
  }
  // Fails those calls and activities of `span` that have not ended. A write that has been sent gets kUnknown.
  void Cancel(Span span, const absl::Status& why);

  // ---- Shutdown.

  // Aborts every Activity (an operation that spans several calls, such as a watch), waits up to a second for open
  // calls such as the release of locks, and then calls Close and `done`.
  void Shutdown(const absl::Status& why, std::function<void()> done);
  // Fails all open calls, all later calls and every Activity (a multi-call operation such as a watch) with `why`.
  void Close(const absl::Status& why);

  // Runs `task` after `micros`, unless this object has been destroyed by then.
  void RunLater(int64_t micros, std::function<void()> task) {
    scheduler_.RunAfter(micros, lifetime_.Guard(std::move(task)));
  }
  int64_t now() const { return clock_.ReadMonotonic().micros; }
  runtime::Scheduler& scheduler() const { return scheduler_; }
  const Endpoints& endpoints() const { return *endpoints_; }
  // Returns the running keepers by their leases. Each keeper adds and removes itself.
  std::multimap<LeaseId, LeaseKeeper*>& keepers() { return keepers_; }
  bool has_credentials() const { return !credentials_.user.empty(); }

 private:
  friend class Activity;
  class UnaryCall;

  void Adopt(const std::shared_ptr<Activity>& activity);
  void AbortActivities(const absl::Status& why);
  void AwaitIdle(int polls, std::function<void()> done);
  void LogIn(size_t refusals);
  void RetryLater(int failures, Retry retry);
  // Returns how long an attempt of `method` waits for its response before the next endpoint is tried.
  int64_t PatienceFor(const Method& method) const;
  void SetPatience(const Method& method, int64_t micros);
  void SetAlarm();
  void OnAlarm();

  const runtime::Clock& clock_;
  runtime::Scheduler& scheduler_;
  const std::unique_ptr<Endpoints> endpoints_;
  Credentials credentials_;
  std::deque<std::string> other_passwords_;  // A refused login is repeated with each of these.
  std::function<int64_t()> draw_delay_;
  size_t watch_queue_bytes_ = 1 << 20;
  std::string token_;
  uint64_t token_generation_ = 0;
  std::vector<Retry> awaiting_login_;
  std::map<std::string, int64_t, std::less<>> patience_;  // Holds PatienceFor the methods that have been slow.
  absl::Status shutdown_;                                 // The status is OK until Shutdown or Close is called.
  bool is_closed_ = false;
  uint64_t last_number_ = 0;
  // One timer serves all calls. This set has one entry for each open call: the time of its next timeout, and its id.
  std::set<std::pair<int64_t, uint64_t>> alarms_;
  int64_t alarm_micros_ = 0;
  runtime::Timer alarm_timer_;
  std::map<uint64_t, std::unique_ptr<UnaryCall>> calls_;
  std::map<uint64_t, std::shared_ptr<Activity>> activities_;
  std::multimap<LeaseId, LeaseKeeper*> keepers_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_CALLER_H_
