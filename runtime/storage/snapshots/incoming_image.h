// IncomingImage: a snapshot that another node sends, as it comes: one file, or those of a checkpoint.
//
// All calls may block: they are for the background, one after the other.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/storage/snapshots/checkpoint_image.h"
#include "runtime/storage/snapshots/stored_checkpoint.h"

namespace lockstep::runtime {

class IncomingImage final {
 public:
  // Its files lie in `directory`, and their names begin so and end in ".part", until it is kept.
  IncomingImage(Files& files, std::string directory, const std::string& name)
      : files_(files), directory_(std::move(directory)), path_(directory_ + "/" + name) {}

  // Stores what comes next. After an error all that follows fails with it.
  absl::Status Append(std::string_view bytes) {
    if (status_.ok()) status_ = Store(bytes);
    return status_;
  }
  // All has come. If it is whole and undamaged, and begins with `expected`, it has the name `path` for good. Returns
  // null for an image, or else the checkpoint that it is. Errors: DataLoss if it is not.
  absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> Keep(const ImageHeader& expected, const std::string& path);

 private:
  absl::Status Begin();
  absl::Status Store(std::string_view bytes);
  absl::Status AppendParts(std::string_view bytes);
  // Syncs the part that is not yet, if there is one: from now on that is `next`.
  absl::Status SyncPart(std::unique_ptr<File> next);
  absl::Status KeepImage(const ImageHeader& expected, const std::string& path);
  std::string PartPath(size_t part) const;

  Files& files_;
  const std::string directory_;
  const std::string path_;
  absl::Status status_;
  bool has_begun_ = false;
  std::string front_;  // As long as it is not known what comes.
  bool is_image_ = false;
  std::optional<CheckpointHead> head_;
  size_t part_ = 0;                 // Of the checkpoint: the one that comes next.
  std::unique_ptr<File> file_;      // The image, or that part.
  std::unique_ptr<File> unsynced_;  // The part before.
  uint64_t written_ = 0;            // To it.
  uint32_t crc_ = 0;                // Of what has been written to that part.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_
