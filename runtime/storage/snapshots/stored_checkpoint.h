// StoredCheckpoint is a checkpoint that was received from another node and is kept in the snapshot store.
//
//     snapshots/snapshot-…              the head: a manifest of the data files (checkpoint_image.h), created last
//     snapshots/snapshot-….CRC32C.0     the numbered data files, whose names contain the manifest's checksum
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_STORED_CHECKPOINT_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_STORED_CHECKPOINT_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/snapshot_source.h"
#include "runtime/storage/snapshots/checkpoint_image.h"

namespace lockstep::runtime {

class StoredCheckpoint final : public Checkpoint {
 public:
  // Opens a checkpoint. `path` is its head, the manifest file that lists its data files, and the names of those
  // files derive from `name`. Errors: DataLoss if a file is missing or has the wrong size; I/O errors.
  static absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> Open(Files& files, const std::string& path,
                                                                      const std::string& name);
  // Returns the common prefix of the checkpoint's file names.
  static std::string PartsPrefix(const std::string& name, std::string_view head);

  const ImageHeader& header() const { return head_.header; }
  const std::string& prefix() const { return prefix_; }

  const std::string& form() const override { return head_.form; }
  const std::vector<Part>& parts() const override { return head_.parts; }
  absl::StatusOr<size_t> Read(size_t part, uint64_t offset, std::span<char> out) const override;
  std::string PlaceOf(size_t part) const override { return files_.PlaceOf(PathOf(part)); }

 private:
  StoredCheckpoint(Files& files, CheckpointHead head, std::string prefix)
      : files_(files), head_(std::move(head)), prefix_(std::move(prefix)) {}
  std::string PathOf(size_t part) const { return prefix_ + std::to_string(part); }

  Files& files_;
  const CheckpointHead head_;
  const std::string prefix_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_STORED_CHECKPOINT_H_
