#include "server/embed/dispatcher.h"

#include <signal.h>

#include <algorithm>
#include <iterator>

namespace lockstep::kv::internal {

class Dispatcher::PostedJob final : public Job {
 public:
  explicit PostedJob(std::function<void(ClientCore&)> work) : work_(std::move(work)) {}
  void Begin(ClientCore& core) override { work_(core); }
  void Refuse(const absl::Status& /*why*/) override {}

 private:
  const std::function<void(ClientCore&)> work_;
};

Dispatcher::Dispatcher(std::chrono::milliseconds default_timeout) : default_timeout_(default_timeout) {
  sigset_t mask;
  sigemptyset(&mask);
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  callback_thread_.SetSignalMask(mask);
  loss_threads_.SetSignalMask(mask);
}

void Dispatcher::Attach(Loop& loop, ClientCore& core) {
  core_ = &core;
  if (Simulator* const simulator = Simulator::Current()) {
    core.caller.DelayCalls([simulator] { return simulator->DrawRequestDelay(); });
  }
  loop_thread_ = threading::CurrentThreadId();
  const std::lock_guard lock(mutex_);
  loop_ = &loop;
}

void Dispatcher::Detach(const absl::Status& why) {
  std::vector<std::shared_ptr<Job>> refused;
  {
    const std::lock_guard lock(mutex_);
    loop_ = nullptr;
    refusal_ = why;
    refused.swap(queued_);
  }
  loop_thread_ = 0;
  if (!finished_.empty()) core_->caller.scheduler().Cancel(batch_task_);
  if (slice_task_.has_value()) core_->caller.scheduler().Cancel(*std::exchange(slice_task_, std::nullopt));
  callback_thread_.PostAll(finished_);
  if (core_ != nullptr) std::exchange(core_, nullptr)->Close(why);
  refused.insert(refused.begin(), running_.begin(), running_.end());
  running_.clear();
  for (const std::shared_ptr<Job>& job : refused) job->Refuse(why);
}

void Dispatcher::Post(std::function<void(ClientCore&)> work) {
  Enqueue(std::make_shared<PostedJob>(std::move(work)), kNoTimeout);
}

void Dispatcher::Enqueue(std::shared_ptr<Job> job, std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  if (loop_ == nullptr) {
    const absl::Status why = refusal_;
    lock.unlock();
    return job->Refuse(why);
  }
  if (timeout < threading::kWaitMax)
    job->deadline = loop_->clock().ReadMonotonic().micros + std::max<int64_t>(0, timeout.count()) * 1000;
  queued_.push_back(std::move(job));
  if (queued_.size() == 1) loop_->Post([this] { RunJobs(); });
}

void Dispatcher::RunJobs() {
  {
    const std::lock_guard lock(mutex_);
    std::ranges::move(queued_, std::back_inserter(running_));
    queued_.clear();
  }
  if (!running_.empty() && !slice_task_.has_value()) RunSlice();
}

// A program may have queued many expensive calls, which must not keep Raft's messages and timers waiting.
void Dispatcher::RunSlice() {
  constexpr int64_t kSliceMicros = 2'000;
  slice_task_.reset();
  const int64_t until_micros = core_->caller.now() + kSliceMicros;
  do {
    const std::shared_ptr<Job> job = std::move(running_.front());
    running_.pop_front();
    job->Begin(*core_);
  } while (!running_.empty() && core_->caller.now() < until_micros);
  if (!running_.empty()) slice_task_ = core_->caller.scheduler().RunAfter(0, [this] { RunSlice(); });
}

int64_t Dispatcher::now() const {
  const std::lock_guard lock(mutex_);
  return loop_ == nullptr ? kNever : loop_->clock().ReadMonotonic().micros;
}

// Counts a call of `bytes` bytes against the limits on the number and total size of unfinished calls. The caller must
// call Release even if Reserve returns false.
bool Dispatcher::Reserve(size_t bytes) {
  const size_t calls = open_calls_++ + callback_thread_.backlog();
  const size_t open_bytes = open_bytes_ += bytes;
  return calls < kOpenCallsMax && open_bytes <= kOpenBytesMax;
}

void Dispatcher::Release(size_t bytes) {
  --open_calls_;
  open_bytes_ -= bytes;
}

void Dispatcher::ScheduleCallback(std::shared_ptr<Task> task) {
  if (loop_thread_ != threading::CurrentThreadId()) return callback_thread_.Post(std::move(task));
  finished_.push_back(std::move(task));
  if (finished_.size() > 1) return;
  batch_task_ = core_->caller.scheduler().RunAfter(0, [this] { callback_thread_.PostAll(finished_); });
}

void Dispatcher::FinishThreads() {
  file_thread_.Finish();
  gates_.AwaitAll([this] {
    callback_thread_.Drain();
    loss_threads_.Finish();
  });
  has_finished_ = true;
}

}  // namespace lockstep::kv::internal
