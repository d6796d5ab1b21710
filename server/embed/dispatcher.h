// Dispatcher carries calls from any thread to the event loop that runs a ClientCore, and their results back.
//
// Calls and results are both passed in batches, with one thread wakeup per batch. Handles and futures share ownership
// of the dispatcher, so they stay safe to use after the event loop has ended.
#ifndef LOCKSTEP_SERVER_EMBED_DISPATCHER_H_
#define LOCKSTEP_SERVER_EMBED_DISPATCHER_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "runtime/posix/threads.h"
#include "server/embed/call_labels.h"
#include "server/embed/callback_gates.h"
#include "server/embed/future.h"
#include "server/embed/result_latch.h"
#include "server/kv/client_core.h"

namespace lockstep::kv::internal {

namespace threading = runtime::threading;
using threading::Task;
using threading::TaskPool;
using threading::TaskThread;

struct CallTraits {
  size_t bytes = 0;        // The call counts as this many bytes against the size limit for all unfinished calls.
  std::string label = {};  // This is a result of Label.
  // If true, Future::Get waits past the deadline even if the event loop is stalled. Giving up would lose a result that
  // the user must receive, such as the events of a watch.
  bool must_deliver = false;
  // If true, the limits on unfinished calls do not apply to this call, because refusing it would end a watch or leave a
  // lock held.
  bool is_exempt = false;
};

class Dispatcher : public std::enable_shared_from_this<Dispatcher> {
 public:
  // A new call is refused if the number or the total size of unfinished calls would exceed these limits.
  static constexpr size_t kOpenCallsMax = 65'536;
  static constexpr size_t kOpenBytesMax = 256 << 20;

  // The user's callbacks will have the calling thread's signal mask.
  explicit Dispatcher(std::chrono::milliseconds default_timeout);

  // ---- Methods for the loop's thread.

  // `loop` and `core` must stay valid until Detach.
  void Attach(Loop& loop, ClientCore& core);
  // Closes the ClientCore, and fails all queued and later calls with the status `why`.
  void Detach(const absl::Status& why);

  // ---- Methods for any thread.

  // Runs `start(core, deadline, done)` on the event loop. Future::Cancel ends the calls and activities that `start`
  // has begun. If `start` returns a function, it also calls that with the reason.
  template <typename T, typename Start>
  Future<T> Call(Timeout timeout, const CallTraits& traits, Start start);
  // Runs `work` on the loop, or drops it if the loop has ended.
  void Post(std::function<void(ClientCore&)> work);
  // Returns the event loop's monotonic time in microseconds, or kNever if the loop has ended.
  int64_t now() const;

  TaskThread& callback_thread() { return callback_thread_; }
  TaskThread& file_thread() { return file_thread_; }
  // Returns the threads that report lost leases and locks. Such a report must not wait for any other callback.
  TaskPool& loss_threads() { return loss_threads_; }
  CallbackGates& gates() { return gates_; }
  // Waits until the user's remaining callbacks have run. Call it after Detach.
  void FinishThreads();
  bool has_finished() const { return has_finished_; }

 private:
  class Job {
   public:
    virtual ~Job() = default;
    virtual void Begin(ClientCore& core) = 0;
    virtual void Refuse(const absl::Status& why) = 0;

    std::atomic<int64_t> deadline = kNever;
  };
  class PostedJob;
  template <typename T, typename Start>
  class CallJob;

  void Enqueue(std::shared_ptr<Job> job, std::chrono::milliseconds timeout);
  void RunJobs();
  void RunSlice();
  bool Reserve(size_t bytes);
  void Release(size_t bytes);
  void ScheduleCallback(std::shared_ptr<Task> task);

  const std::chrono::milliseconds default_timeout_;
  const uint64_t simulated_process_ = Simulator::Current() == nullptr ? 0 : Simulator::Current()->ProcessId();
  std::atomic<size_t> open_calls_ = 0;
  std::atomic<size_t> open_bytes_ = 0;
  std::atomic<threading::ThreadId> loop_thread_ = 0;

  mutable std::mutex mutex_;
  Loop* loop_ = nullptr;  // The mutex guards this field and the next two.
  std::vector<std::shared_ptr<Job>> queued_;
  absl::Status refusal_ = absl::UnavailableError("the server has not started");

  // Only the loop's thread uses the next five fields.
  ClientCore* core_ = nullptr;
  std::deque<std::shared_ptr<Job>> running_;
  std::optional<runtime::TaskId> slice_task_;  // This task begins the next of those jobs.
  std::vector<std::shared_ptr<Task>> finished_;
  runtime::TaskId batch_task_ = 0;  // This task passes `finished_` on.

  TaskThread callback_thread_;
  TaskThread file_thread_;
  TaskPool loss_threads_;
  CallbackGates gates_{callback_thread_};
  std::atomic<bool> has_finished_ = false;
};

// A CallJob combines three objects: the queued call, the shared state of its Future, and the task that runs its
// callback. So the dispatcher allocates only once for each call.
template <typename T, typename Start>
class Dispatcher::CallJob final : public Job,
                                  public Task,
                                  public FutureState<T>,
                                  public ResultLatch,
                                  public std::enable_shared_from_this<CallJob<T, Start>> {
 public:
  CallJob(std::shared_ptr<Dispatcher> dispatcher, CallTraits traits, Start start)
      : dispatcher_(std::move(dispatcher)), traits_(std::move(traits)), start_(std::move(start)) {
    if (Simulator* const simulator = Simulator::Current())
      span_ = simulator->BeginCall(traits_.label, dispatcher_->simulated_process_);
  }

  void Begin(ClientCore& core) override {
    self_ = this->shared_from_this();
    is_open_ = true;
    Done<T> done = [this](Result<T> finished) {
      const auto self = std::move(self_);
      dispatcher_->Release(traits_.bytes);
      if (is_open_.exchange(false)) Finish(std::move(finished));
    };
    started_ = core.caller.Collect([&] {
      if constexpr (std::is_void_v<std::invoke_result_t<Start&, ClientCore&, int64_t, Done<T>>>) {
        start_(core, deadline, std::move(done));
      } else {
        cancel_ = start_(core, deadline, std::move(done));
      }
    });
  }
  void Refuse(const absl::Status& why) override {
    dispatcher_->Release(traits_.bytes);
    Finish(Failure{why});
  }
  void Run() override { std::exchange(this->callback, nullptr)(*std::move(this->result)); }

  bool is_ready() const override { return ResultLatch::is_ready(); }
  bool Wait() override { return ResultLatch::Wait(); }
  void ExpectCallback() override { ResultLatch::ExpectCallback(); }
  void Cancel() override {
    dispatcher_->Post([self = this->shared_from_this()](ClientCore& core) { self->CancelOnLoop(core); });
  }

 private:
  void CancelOnLoop(ClientCore& core) {
    if (!is_open_) return;
    const absl::Status why = absl::CancelledError("the call was cancelled");
    core.caller.Cancel(started_, why);
    if (cancel_ != nullptr) cancel_(why);
    // Every write has ended by now. A batched read or a repeated renewal goes on, and its result is dropped.
    if (!traits_.must_deliver && is_open_.exchange(false)) Finish(Failure{why});
  }
  void Finish(Result<T> finished) {
    if (span_ != 0) Simulator::Current()->EndCall(span_, finished.outcome(), Summary(finished));
    this->result.emplace(std::move(finished));
    this->MarkReady();
  }
  void ScheduleCallback() override { dispatcher_->ScheduleCallback(this->shared_from_this()); }
  Timeout TimeLeft() const override {
    // Future::Get waits this long past the deadline, so that the event loop can report the timeout first. Only the
    // loop knows whether the call may have taken effect.
    constexpr std::chrono::milliseconds kGrace(1000);
    const int64_t now = dispatcher_->now();
    if (traits_.must_deliver || deadline == kNever || now == kNever) return std::nullopt;
    return std::chrono::milliseconds((deadline - now) / 1000) + kGrace;
  }

  const std::shared_ptr<Dispatcher> dispatcher_;
  const CallTraits traits_;
  Start start_;
  SpanId span_ = 0;
  std::shared_ptr<CallJob> self_;  // Keeps this job alive while the ClientCore runs the call.
  // The flag is atomic because a Backup call completes on the file I/O thread, not on the event loop.
  std::atomic<bool> is_open_ = false;
  Caller::Span started_;
  std::function<void(const absl::Status&)> cancel_;
};

template <typename T, typename Start>
Future<T> Dispatcher::Call(Timeout timeout, const CallTraits& traits, Start start) {
  auto job = std::make_shared<CallJob<T, Start>>(shared_from_this(), traits, std::move(start));
  if (Reserve(traits.bytes) || traits.is_exempt) {
    Enqueue(job, timeout.value_or(default_timeout_));
  } else {
    job->Refuse(absl::ResourceExhaustedError("too many calls are open; wait for some of them to finish"));
  }
  return Future<T>(std::move(job));
}

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_DISPATCHER_H_
