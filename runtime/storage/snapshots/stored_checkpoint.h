// StoredCheckpoint: a checkpoint of another node in the files of a store.
//
//     snapshots/snapshot-…              its head (checkpoint_image.h), which is there once all else is
//     snapshots/snapshot-….CRC32C.0     its files, by their numbers, with the checksum of the head
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_STORED_CHECKPOINT_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_STORED_CHECKPOINT_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/checkpoint.h"
#include "runtime/files.h"
#include "runtime/storage/snapshots/checkpoint_image.h"

namespace lockstep::runtime {

class StoredCheckpoint final : public Checkpoint {
 public:
  // The one whose head is at `path`, and whose files are called after `name`. Errors: DataLoss if a file is not there,
  // or of another size; those of the disk.
  static absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> Open(Files& files, const std::string& path,
                                                                      const std::string& name);
  // What the names of these files begin with.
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
