#include "runtime/storage/snapshots/incoming_image.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"

namespace lockstep::runtime {

std::string IncomingImage::PartPath(size_t part) const { return absl::StrCat(path_, ".", part, ".part"); }

// Removes the leftovers of an earlier transfer, which may be large.
absl::Status IncomingImage::Begin() {
  has_begun_ = true;
  const auto names = files_.List(directory_);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    const std::string path = absl::StrCat(directory_, "/", name);
    if (!path.starts_with(path_ + ".")) continue;
    if (absl::Status status = files_.Remove(path); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status IncomingImage::Store(std::string_view bytes) {
  if (!has_begun_) {
    if (absl::Status status = Begin(); !status.ok()) return status;
  }
  if (head_.has_value()) return AppendParts(bytes);
  if (!is_image_) {
    front_ += bytes;
    if (front_.size() < kImageFixedHeaderBytes) return absl::OkStatus();
    if (ImageVersion(front_) == kCheckpointVersion) {
      auto head = DecodeCheckpointHead(front_, path_);
      if (!head.ok()) return head.status();
      if (!head->has_value()) return absl::OkStatus();
      head_ = **std::move(head);
      return AppendParts(std::string_view(std::exchange(front_, {})).substr(head_->bytes.size()));
    }
    is_image_ = true;
    auto file = files_.Open(path_ + ".part", OpenMode::kCreate);
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    bytes = front_;
  }
  absl::Status status = file_->Write(written_, bytes);
  written_ += bytes.size();
  front_.clear();
  return status;
}

absl::Status IncomingImage::AppendParts(std::string_view bytes) {
  while (part_ < head_->parts.size()) {
    const uint64_t missing = head_->parts[part_].bytes - written_;
    if (bytes.empty() && missing != 0) return absl::OkStatus();
    if (file_ == nullptr) {
      auto file = files_.Open(PartPath(part_), OpenMode::kCreate);
      if (!file.ok()) return file.status();
      file_ = *std::move(file);
    }
    const std::string_view mine = bytes.substr(0, missing);
    if (absl::Status status = file_->Write(written_, mine); !status.ok()) return status;
    written_ += mine.size();
    crc_ = ExtendCrc32c(crc_, mine);
    bytes.remove_prefix(mine.size());
    if (mine.size() < missing) return absl::OkStatus();
    const Checkpoint::Part& part = head_->parts[part_];
    if (std::exchange(crc_, 0) != part.crc32c) {
      return absl::DataLossError(absl::StrCat(path_, ": the file ", part.name, " arrived damaged"));
    }
    // Defer the sync of this file until the next file has arrived, when most of its data is already on disk. Keep it
    // open until then, because a new descriptor might not report an earlier write error.
    if (absl::Status status = SyncPart(std::exchange(file_, nullptr)); !status.ok()) return status;
    written_ = 0;
    ++part_;
  }
  return bytes.empty() ? absl::OkStatus()
                       : absl::DataLossError(absl::StrCat(path_, ": more bytes arrived than its header lists"));
}

absl::Status IncomingImage::SyncPart(std::unique_ptr<File> next) {
  const std::unique_ptr<File> part = std::exchange(unsynced_, std::move(next));
  if (part == nullptr) return absl::OkStatus();
  absl::Status status = part->Sync();
  part->LeaveCache();
  return status;
}

absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> IncomingImage::Keep(const ImageHeader& expected,
                                                                            const std::string& path) {
  if (!status_.ok()) return status_;
  if (!head_.has_value()) {
    if (absl::Status status = KeepImage(expected, path); !status.ok()) return status;
    return nullptr;
  }
  if (head_->header != expected) {
    return absl::DataLossError(absl::StrCat(path_, " does not belong to the snapshot that was announced"));
  }
  if (part_ != head_->parts.size()) return absl::DataLossError(absl::StrCat(path_, " arrived incomplete"));
  if (absl::Status status = SyncPart(nullptr); !status.ok()) return status;
  const std::string prefix = StoredCheckpoint::PartsPrefix(path, head_->bytes);
  for (size_t i = 0; i < head_->parts.size(); ++i) {
    if (absl::Status status = files_.Rename(PartPath(i), absl::StrCat(prefix, i)); !status.ok()) return status;
  }
  const std::string head_path = path_ + ".part";
  auto file = files_.Open(head_path, OpenMode::kCreate);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->Write(0, head_->bytes);
  if (status.ok()) status = (*file)->Sync();
  if (status.ok()) status = files_.SyncDirectory(directory_);
  if (!status.ok()) return status;
  // Open the checkpoint before the rename, so that a failure leaves an older snapshot of that name intact.
  const auto stored = StoredCheckpoint::Open(files_, head_path, path);
  if (!stored.ok()) return stored.status();
  status = files_.Rename(head_path, path);
  if (status.ok()) status = files_.SyncDirectory(directory_);
  if (!status.ok()) return status;
  return stored;
}

absl::Status IncomingImage::KeepImage(const ImageHeader& expected, const std::string& path) {
  const std::string from = path_ + ".part";
  if (file_ == nullptr) return absl::DataLossError(absl::StrCat(from, " is not the snapshot that was announced"));
  const auto reader = ImageReader::Open(files_, from);
  if (!reader.ok()) return reader.status();
  if ((*reader)->header() != expected) {
    return absl::DataLossError(absl::StrCat(from, " does not belong to the snapshot that was announced"));
  }
  if (absl::Status status = (*reader)->Verify(); !status.ok()) return status;
  if (absl::Status status = file_->Sync(); !status.ok()) return status;
  if (absl::Status status = files_.Rename(from, path); !status.ok()) return status;
  return files_.SyncDirectory(directory_);
}

}  // namespace lockstep::runtime
