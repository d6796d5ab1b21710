#include "runtime/storage/segments/segment_pool.h"

#include <algorithm>

namespace lockstep::runtime {
namespace {

constexpr uint64_t kZeroBytes = 256 << 10;

// Fills `file` with zeros, because syncing a write to blocks that were only preallocated costs twice as much as
// syncing an overwrite. The zeros are synced in batches, so a concurrent group commit waits for at most one batch.
absl::Status FillWithZeros(File& file, uint64_t bytes) {
  absl::Status status = file.Preallocate(bytes);
  const std::string zeros(std::min(bytes, kZeroBytes), '\0');
  for (uint64_t at = 0; at < bytes && status.ok(); at += zeros.size()) {
    status = file.Write(at, std::string_view(zeros).substr(0, bytes - at));
    if (status.ok()) status = file.Sync();
  }
  return status;
}

// Allocation holds the input and the result of the background work that allocates a segment.
struct Allocation {
  uint64_t needed = 0;
  uint64_t wanted = 0;
  std::string spare;  // Holds the path of a file to reuse. It is cleared once that path no longer exists.
  SegmentPool::Segment segment;
};

absl::Status OpenSegment(Files& files, const SegmentPaths& paths, SegmentPool::Segment& segment) {
  auto file = files.Open(paths.Segment(segment.number), OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  segment.bytes = *size;
  segment.file = *std::move(file);
  return absl::OkStatus();
}

// Provides the file of the next segment, by keeping an existing one, renaming a released one or creating a new one.
absl::Status ProvideFile(Files& files, const SegmentPaths& paths, Allocation& allocation) {
  const uint32_t number = allocation.segment.number;
  // Reuse a file left by an earlier allocation attempt if it is large enough, because the disk may have no space
  // for a new one.
  SegmentPool::Segment left{number, 0, nullptr};
  if (OpenSegment(files, paths, left).ok() && left.bytes >= allocation.needed)
    return files.SyncDirectory(paths.directory);
  if (!allocation.spare.empty()) {
    const absl::Status status = files.Rename(allocation.spare, paths.Segment(number));
    if (!status.ok() && !absl::IsNotFound(status)) return status;
    allocation.spare.clear();
    if (status.ok()) return files.SyncDirectory(paths.directory);
  }
  const absl::Status status = CreateSegment(files, paths, number, allocation.wanted, "");
  if (!absl::IsResourceExhausted(status) || allocation.needed == allocation.wanted) return status;
  return CreateSegment(files, paths, number, allocation.needed, "");
}

}  // namespace

absl::Status CreateSegment(Files& files, const SegmentPaths& paths, uint32_t number, uint64_t file_bytes,
                           std::string_view content) {
  const std::string path = paths.Spare(0);
  const auto file = files.Open(path, OpenMode::kCreate);
  if (!file.ok()) return file.status();
  absl::Status status = FillWithZeros(**file, file_bytes);
  if (status.ok() && !content.empty()) {
    status = (*file)->Write(0, content);
    if (status.ok()) status = (*file)->Sync();
  }
  if (status.ok()) status = files.Rename(path, paths.Segment(number));
  if (status.ok()) return files.SyncDirectory(paths.directory);
  files.Remove(path).IgnoreError();  // The file holds no records, and would only take space.
  return status;
}

SegmentPool::SegmentPool(Files& files, SegmentPaths paths, uint64_t spare_bytes_max, Completion allocated)
    : files_(files), paths_(std::move(paths)), spare_bytes_max_(spare_bytes_max), allocated_(std::move(allocated)) {}

SegmentPool::Segment SegmentPool::TakeNext() { return std::exchange(next_, {next_.number + 1, 0, nullptr}); }

void SegmentPool::Allocate(uint64_t needed, uint64_t wanted) {
  if (is_allocating_) return;
  is_allocating_ = true;
  // If a next segment is already open, it is too small for this request. Close it now, because its file may be
  // replaced even if the allocation fails.
  next_.file.reset();
  // `wanted` is the preferred segment size, and `needed` is the minimum. If the previous allocation failed, accept a
  // spare file of the minimum size.
  const uint64_t least = allocation_.ok() ? wanted : needed;
  Spare spare;
  const auto fits = std::ranges::find_if(spares_, [least](const Spare& other) { return other.bytes >= least; });
  if (fits != spares_.end()) {
    spare = std::move(*fits);
    spares_.erase(fits);
  } else {
    RemoveSpares();  // No spare file is large enough, and the new segment may need their disk space.
  }
  const auto made = std::make_shared<Allocation>(Allocation{needed, wanted, spare.path, {next_.number, 0, nullptr}});
  files_.RunInBackground(
      [&files = files_, paths = paths_, made] {
        const absl::Status status = ProvideFile(files, paths, *made);
        return status.ok() ? OpenSegment(files, paths, made->segment) : status;
      },
      lifetime_.Guard([this, made, spare](const absl::Status& status) {
        is_allocating_ = false;
        allocation_ = status;
        next_ = std::move(made->segment);
        if (!made->spare.empty()) spares_.push_back(spare);
        allocated_(status);
      }));
}

void SegmentPool::Release(uint32_t number, uint64_t bytes, bool is_reusable) {
  ++released_segments_;
  for (const std::string& path : std::exchange(unremoved_, {})) Remove(path);
  const std::string path = paths_.Segment(number);
  // If there is no next segment yet, keep this file for reuse even beyond `spare_bytes_max`, because the disk may
  // have no space for a new file.
  const bool is_needed = !HasNext() && !is_allocating_ && spares_.empty();
  if (!is_reusable || (!is_needed && spare_bytes() + bytes > spare_bytes_max_)) return Remove(path);
  const std::string spare = paths_.Spare(++last_spare_);
  spares_.push_back({spare, bytes});
  files_.RunInBackground([&files = files_, path, spare] { return files.Rename(path, spare); },
                         lifetime_.Guard([this, path, spare](const absl::Status& status) {
                           if (status.ok()) return;
                           std::erase_if(spares_, [&spare](const Spare& other) { return other.path == spare; });
                           Remove(path);
                         }));
}

void SegmentPool::RemoveSpares() {
  for (const std::string& path : std::exchange(unremoved_, {})) Remove(path);
  for (const Spare& spare : std::exchange(spares_, {})) Remove(spare.path);
}

void SegmentPool::Remove(const std::string& path) {
  files_.RunInBackground([&files = files_, path] { return files.Remove(path); },
                         lifetime_.Guard([this, path](const absl::Status& status) {
                           if (!status.ok() && !absl::IsNotFound(status)) unremoved_.push_back(path);
                         }));
}

uint64_t SegmentPool::spare_bytes() const {
  uint64_t bytes = 0;
  for (const Spare& spare : spares_) bytes += spare.bytes;
  return bytes;
}

uint64_t SegmentPool::file_bytes() const { return (HasNext() ? next_.bytes : 0) + spare_bytes(); }

}  // namespace lockstep::runtime
