// RestoreProgressMeter tells a slow restore from one that hangs, by the state machine's reads of the snapshot.
#ifndef LOCKSTEP_RUNTIME_DRIVER_RESTORE_PROGRESS_H_
#define LOCKSTEP_RUNTIME_DRIVER_RESTORE_PROGRESS_H_

#include <atomic>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// RestoreProgressMeter is thread-safe.
class RestoreProgressMeter {
 public:
  // A Source passes its calls on, and reports them. The arguments of its constructor outlive it.
  class Source final : public SnapshotSource {
   public:
    Source(SnapshotSource& inner, RestoreProgressMeter& progress) : inner_(inner), progress_(progress) {
      progress_.has_read_ = true;
      progress_.is_hidden_ = inner.checkpoint() != nullptr;
    }

    bool Seek() override { return inner_.Seek(); }
    bool Await(std::function<void()> found) override { return inner_.Await(std::move(found)); }
    absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
      absl::StatusOr<std::string> piece = inner_.Read(bytes_wanted);
      progress_.has_read_ = true;
      if (piece.ok() && piece->empty()) progress_.is_hidden_ = true;
      return piece;
    }
    const Checkpoint* checkpoint() const override { return inner_.checkpoint(); }

   private:
    SnapshotSource& inner_;
    RestoreProgressMeter& progress_;
  };

  // Returns true if the restore has begun or read since the previous call, or if its progress cannot be seen.
  bool HasAdvanced() { return has_read_.exchange(false) || is_hidden_; }

 private:
  std::atomic<bool> has_read_ = false;
  std::atomic<bool> is_hidden_ = false;  // The state machine has the whole snapshot, or the files of a checkpoint.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_RESTORE_PROGRESS_H_
