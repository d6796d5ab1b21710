// RingWriter writes a recorder's batches to a Ring in the background, and syncs them once per second. It suspends the
// recording if the disk fails or is too slow. All methods must be called on the event loop's thread.
#ifndef LOCKSTEP_RUNTIME_RECORDING_RING_WRITER_H_
#define LOCKSTEP_RUNTIME_RECORDING_RING_WRITER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/recording/ring.h"

namespace lockstep::runtime {

class RingWriter {
 public:
  // A Job writes one batch. It may run on another thread, and after the RingWriter has been destroyed.
  using Job = std::function<absl::Status(Ring&)>;

  // A recorder writes a batch after at most this long. A process crash loses at most this interval.
  static constexpr int64_t kBatchMicros = 250'000;

  // `suspended` must drop the recorder's unfinished batch, and arrange a call of Resume after backoff_micros().
  RingWriter(Files& files, const Clock& clock, const std::string& directory, uint64_t bytes_max,
             std::function<void()> suspended);

  // Queues a job that holds `bytes` of memory, or suspends the recording if too much is queued.
  void Write(uint64_t bytes, Job job);
  // Runs the queued jobs and then `job` on this thread, unless a background write hangs. It is meant for shutdown.
  void WriteNow(Job job);
  // Calls `done` once the queued jobs have been written and synced.
  void Flush(Completion done);

  void Suspend(const absl::Status& why);
  // Ends a suspension and returns its reason, unless jobs are still queued. The next job must begin a file.
  std::optional<std::string> Resume();
  // Returns OK while recording, and otherwise the reason why recording is suspended.
  const absl::Status& status() const { return status_; }
  int64_t backoff_micros() const { return backoff_micros_; }

 private:
  class Queue;

  void RunInBackground(Job job, Completion done);

  Files& files_;
  const Clock& clock_;
  const std::function<void()> suspended_;
  const std::shared_ptr<Queue> queue_;
  uint64_t waiting_bytes_ = 0;
  int64_t synced_micros_ = 0;
  absl::Status status_;
  int64_t backoff_micros_ = 0;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_RECORDING_RING_WRITER_H_
