// This header serializes a checkpoint as a snapshot image (FORMAT.md, version 2): a head that lists the files, followed
// by their contents.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_CHECKPOINT_IMAGE_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_CHECKPOINT_IMAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/snapshot_source.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime {

struct CheckpointHead {
  ImageHeader header;
  std::string form;
  std::vector<Checkpoint::Part> parts;
  std::string bytes;  // Holds the encoded list of files that starts the image.
};

CheckpointHead MakeCheckpointHead(const ImageHeader& header, const Checkpoint& checkpoint);
// Decodes the head (the list of files) at the start of `image`. Returns nullopt if it is incomplete.
// Errors: DataLoss naming `path`.
absl::StatusOr<std::optional<CheckpointHead>> DecodeCheckpointHead(std::string_view image, const std::string& path);

// Returns true if `front`, the first bytes of an image, shows a checkpoint whose storage format is not `form`.
bool IsCheckpointOfOtherForm(std::string_view front, const std::string& form);

// Reads and verifies all files. Errors: DataLoss naming the damaged file; I/O errors.
absl::Status Verify(const Checkpoint& checkpoint);

// CheckpointImage presents a checkpoint as a single read-only image file.
class CheckpointImage final : public File {
 public:
  CheckpointImage(const ImageHeader& header, std::shared_ptr<const Checkpoint> checkpoint);

  const std::shared_ptr<const Checkpoint>& checkpoint() const { return checkpoint_; }
  uint64_t bytes() const { return ends_.back(); }

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override;
  absl::StatusOr<uint64_t> Size() const override { return bytes(); }
  // All writes fail.
  absl::Status Write(uint64_t, std::string_view) override { return ReadOnly(); }
  absl::Status Preallocate(uint64_t) override { return ReadOnly(); }
  absl::Status Sync() override { return ReadOnly(); }
  void WriteAndSync(uint64_t, std::vector<SharedBytes>, Completion done) override { done(ReadOnly()); }

 private:
  static absl::Status ReadOnly() { return absl::FailedPreconditionError("the image of a checkpoint is read only"); }

  const std::shared_ptr<const Checkpoint> checkpoint_;
  const std::string head_;
  std::vector<uint64_t> ends_;  // Holds the end offsets of the head and of each file within the image.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_CHECKPOINT_IMAGE_H_
