// BackgroundSource reads and destroys a SnapshotSource in the background, so that the event loop does not block.
#ifndef LOCKSTEP_RUNTIME_DRIVER_BACKGROUND_SOURCE_H_
#define LOCKSTEP_RUNTIME_DRIVER_BACKGROUND_SOURCE_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

class BackgroundSource final : public SnapshotSource {
 public:
  // Reads `source` on the background thread of `files`.
  BackgroundSource(Files& files, std::unique_ptr<SnapshotSource> source) : files_(files) {
    next_->source = std::move(source);
  }
  ~BackgroundSource() override {
    files_.RunInBackground(
        [next = std::move(next_)] {
          next->source.reset();
          return absl::OkStatus();
        },
        [](const absl::Status&) {});
  }

  bool Seek() override { return !next_->is_ready; }

  bool Await(std::function<void()> found) override {
    files_.RunInBackground(
        [next = next_] {
          next->piece = next->source->Read(kPieceBytes);
          return absl::OkStatus();
        },
        // The completion holds a weak pointer, because this object may be destroyed before the read completes.
        [next = std::weak_ptr(next_), found = std::move(found)](const absl::Status&) {
          const auto locked = next.lock();
          if (locked == nullptr) return;
          locked->is_ready = true;
          found();
        });
    return true;
  }

  // Returns the chunk that was read in the background. Call it only when that read has finished. (Seek returns true
  // while the caller still has to wait, and false once the chunk is ready.)
  absl::StatusOr<std::string> Read(size_t /*bytes_wanted*/) override {
    next_->is_ready = false;
    return std::exchange(next_->piece, std::string());
  }

 private:
  static constexpr size_t kPieceBytes = 1 << 20;
  struct Next {
    std::unique_ptr<SnapshotSource> source;
    absl::StatusOr<std::string> piece = std::string();
    bool is_ready = false;
  };

  Files& files_;
  std::shared_ptr<Next> next_ = std::make_shared<Next>();
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_BACKGROUND_SOURCE_H_
