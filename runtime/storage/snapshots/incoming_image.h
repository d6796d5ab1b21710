// IncomingImage stores a snapshot while it arrives from another node, as one image file or as a checkpoint's files.
//
// All methods may block. Call them in the background, one at a time.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_

#include <atomic>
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
  // Until Keep is called, the files in `directory` have temporary names that begin with `name` and end in ".part".
  IncomingImage(Files& files, std::string directory, const std::string& name)
      : files_(files), directory_(std::move(directory)), path_(directory_ + "/" + name) {}

  // Stores the next bytes. After an error, all later calls return that error.
  absl::Status Append(std::string_view bytes) {
    if (status_.ok() && !is_abandoned_) status_ = Store(bytes);
    return status_;
  }
  // Makes later calls of Append do nothing. Unlike the other methods, it does not block, and any thread may call it.
  void Abandon() { is_abandoned_ = true; }
  // Call after the last Append. Checks that the snapshot is complete, undamaged and has the header `expected`, and
  // durably renames it to `path`. Returns the checkpoint, or null for an image. Errors: DataLoss if the check fails.
  absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> Keep(const ImageHeader& expected, const std::string& path);

 private:
  absl::Status Begin();
  absl::Status Store(std::string_view bytes);
  absl::Status AppendParts(std::string_view bytes);
  // Syncs the file in `unsynced_`, if there is one, and replaces it with `next`.
  absl::Status SyncPart(std::unique_ptr<File> next);
  absl::Status KeepImage(const ImageHeader& expected, const std::string& path);
  std::string PartPath(size_t part) const;

  Files& files_;
  const std::string directory_;
  const std::string path_;
  absl::Status status_;
  std::atomic<bool> is_abandoned_ = false;
  bool has_begun_ = false;
  std::string front_;  // Buffers the first bytes until they show whether the snapshot is an image or a checkpoint.
  bool is_image_ = false;
  std::optional<CheckpointHead> head_;
  size_t part_ = 0;                 // Holds the index of the checkpoint file being received.
  std::unique_ptr<File> file_;      // Receives the image, or the current file of a checkpoint.
  std::unique_ptr<File> unsynced_;  // Keeps the previous checkpoint file open until it is synced.
  uint64_t written_ = 0;            // Counts the bytes written to `file_`.
  uint32_t crc_ = 0;                // Holds the checksum of the current checkpoint file so far.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_INCOMING_IMAGE_H_
