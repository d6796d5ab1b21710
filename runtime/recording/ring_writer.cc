#include "runtime/recording/ring_writer.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr int64_t kSyncMicros = 1'000'000;
// If more than this many bytes wait to be written, the disk is too slow and further records are dropped.
constexpr uint64_t kWaitingBytesMax = 32 << 20;
constexpr int64_t kBackoffMinMicros = 1'000'000;
constexpr int64_t kBackoffMaxMicros = 60'000'000;
// Shutdown waits this long for writes in progress.
constexpr std::chrono::seconds kLastWrite(1);

}  // namespace

// Queue passes jobs to whichever thread writes.
class RingWriter::Queue {
 public:
  explicit Queue(Ring ring) : ring_(std::move(ring)) {}

  void Push(Job job) {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }

  // Runs the oldest job and returns its result. Returns nothing if there is none, or if another thread keeps writing
  // for longer than kLastWrite, which happens only at shutdown.
  std::optional<absl::Status> RunNext() {
    std::unique_lock lock(mutex_);
    if (is_writing_ && !has_written_.wait_for(lock, kLastWrite, [this] { return !is_writing_; })) return std::nullopt;
    if (jobs_.empty()) return std::nullopt;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    is_writing_ = true;
    lock.unlock();
    absl::Status status = std::exchange(job, nullptr)(ring_);
    lock.lock();
    is_writing_ = false;
    has_written_.notify_one();
    return status;
  }

 private:
  std::mutex mutex_;  // Guards `jobs_` and `is_writing_`.
  std::deque<Job> jobs_;
  bool is_writing_ = false;  // A std::timed_mutex would do, but g++ 12's ThreadSanitizer misses its timed lock.
  std::condition_variable has_written_;
  Ring ring_;  // Only the thread that has set `is_writing_` uses the ring.
};

RingWriter::RingWriter(Files& files, const Clock& clock, const std::string& directory, uint64_t bytes_max,
                       std::function<void()> suspended)
    : files_(files),
      clock_(clock),
      suspended_(std::move(suspended)),
      queue_(std::make_shared<Queue>(Ring(files, directory, bytes_max))) {}

void RingWriter::RunInBackground(Job job, Completion done) {
  queue_->Push(std::move(job));
  files_.RunInBackground([queue = queue_] { return queue->RunNext().value_or(absl::OkStatus()); }, std::move(done));
}

void RingWriter::Write(uint64_t bytes, Job job) {
  if (waiting_bytes_ > 0 && waiting_bytes_ + bytes > kWaitingBytesMax) {
    return Suspend(absl::UnavailableError("the disk was too slow for the recording"));
  }
  waiting_bytes_ += bytes;
  const int64_t now = clock_.ReadMonotonic().micros;
  const bool syncs = now - synced_micros_ >= kSyncMicros;
  if (syncs) synced_micros_ = now;
  RunInBackground(
      [job = std::move(job), syncs](Ring& ring) {
        const absl::Status status = job(ring);
        return status.ok() && syncs ? ring.Sync() : status;
      },
      lifetime_.Guard([this, bytes](const absl::Status& status) {
        waiting_bytes_ -= bytes;
        if (!status.ok()) Suspend(status);
      }));
}

void RingWriter::WriteNow(Job job) {
  queue_->Push(std::move(job));
  while (queue_->RunNext() == absl::OkStatus()) {
  }
}

void RingWriter::Flush(Completion done) { RunInBackground(&Ring::Sync, std::move(done)); }

void RingWriter::Suspend(const absl::Status& why) {
  if (!status_.ok()) return;
  status_ = why;
  backoff_micros_ = std::clamp(2 * backoff_micros_, kBackoffMinMicros, kBackoffMaxMicros);
  suspended_();
}

std::optional<std::string> RingWriter::Resume() {
  if (waiting_bytes_ > 0) return std::nullopt;
  return std::string(std::exchange(status_, absl::OkStatus()).message());
}

}  // namespace lockstep::runtime
