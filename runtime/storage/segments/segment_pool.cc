#include "runtime/storage/segments/segment_pool.h"

#include <algorithm>

namespace lockstep::runtime {
namespace {

// A new file is filled with zeros, because syncing a write to blocks that were only preallocated costs twice as much as
// syncing an overwrite. In the background, each slice of zeros is synced by itself, so that a group commit and other
// background work wait for at most one slice. Small segments have small slices, so that simulations have several too.
constexpr uint64_t kSliceBytesMin = 16 << 10;
constexpr uint64_t kSliceBytesMax = 256 << 10;
// A reused file is read instead, in slices of this size.
constexpr uint64_t kSurveySliceBytes = 4 << 20;

absl::Status WriteZeros(File& file, uint64_t begin, uint64_t end) {
  const std::string zeros(std::min(end - begin, kSliceBytesMax), '\0');
  absl::Status status;
  for (uint64_t at = begin; at < end && status.ok(); at += zeros.size()) {
    status = file.Write(at, std::string_view(zeros).substr(0, end - at));
  }
  return status;
}

// Gives the new file the name of the segment `number`, or removes it if `status` says that it could not be written.
absl::Status NameNewFile(Files& files, const SegmentPaths& paths, uint32_t number, absl::Status status) {
  if (status.ok()) status = files.Rename(paths.Spare(0), paths.Segment(number));
  if (status.ok()) return files.SyncDirectory(paths.directory);
  files.Remove(paths.Spare(0)).IgnoreError();  // The file holds no records, and would only take space.
  return status;
}

absl::Status OpenSegment(Files& files, const SegmentPaths& paths, SegmentPool::Segment& segment) {
  auto file = files.Open(paths.Segment(segment.number), OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  segment.bytes = *size;
  segment.file = *std::move(file);
  return absl::OkStatus();
}

}  // namespace

// An Allocation holds the input, the progress and the result of the background work that allocates a segment.
struct SegmentPool::Allocation {
  // Runs one step, which takes at most two syncs unless a reused file cannot be read.
  absl::Status Continue(Files& files, const SegmentPaths& paths, bool is_hurried);
  bool is_done() const { return segment.file != nullptr && (new_bytes != 0 || surveyed_bytes == segment.bytes); }

  uint64_t needed = 0;
  uint64_t wanted = 0;
  Spare spare;  // This file is reused. Its path is cleared once it no longer exists.
  Segment segment;
  uint64_t new_bytes = 0;     // This is the size of the new file, or 0 if there is none.
  uint64_t zeroed_bytes = 0;  // The new file is filled up to here.
  segments::Fingerprints former;
  uint64_t surveyed_bytes = 0;  // `former` describes the reused file up to here.

 private:
  absl::Status Reuse(Files& files, const SegmentPaths& paths, bool is_hurried);
  absl::Status ProvideFile(Files& files, const SegmentPaths& paths);
  absl::Status SettleSpare(Files& files);
  absl::Status ProvideNewFile(Files& files, const SegmentPaths& paths);
  absl::Status BeginNewFile(Files& files, const SegmentPaths& paths, uint64_t bytes);
  absl::Status FillSlice(Files& files, const SegmentPaths& paths, OpenMode mode);
};

absl::Status SegmentPool::Allocation::Continue(Files& files, const SegmentPaths& paths, bool is_hurried) {
  absl::Status status;
  if (new_bytes == 0) {
    status = Reuse(files, paths, is_hurried);
  } else if (is_hurried) {
    // The first slice has made the file's size durable, and the preallocated rest reads as zeros too.
    zeroed_bytes = new_bytes;
    status = NameNewFile(files, paths, segment.number, absl::OkStatus());
  } else {
    status = FillSlice(files, paths, OpenMode::kReadWrite);
  }
  return status.ok() && new_bytes != 0 && zeroed_bytes == new_bytes ? OpenSegment(files, paths, segment) : status;
}

// Reads the next slice of an existing file. If there is no such file, or it is unreadable, it begins a new one.
absl::Status SegmentPool::Allocation::Reuse(Files& files, const SegmentPaths& paths, bool is_hurried) {
  if (segment.file == nullptr) {
    absl::Status status = ProvideFile(files, paths);
    if (status.ok() && new_bytes == 0) status = OpenSegment(files, paths, segment);
    if (segment.file == nullptr) return status;
  }
  const uint64_t begin = surveyed_bytes;
  surveyed_bytes = is_hurried ? segment.bytes : std::min(segment.bytes, begin + kSurveySliceBytes);
  if (segments::Survey(*segment.file, paths.Segment(segment.number), begin, surveyed_bytes, former).ok()) {
    return absl::OkStatus();
  }
  segment.file.reset();
  former.clear();
  return ProvideNewFile(files, paths);
}

// Provides the file of the next segment, by keeping an existing one, renaming a released one or beginning a new one.
absl::Status SegmentPool::Allocation::ProvideFile(Files& files, const SegmentPaths& paths) {
  // Reuse a file left by an earlier allocation attempt if it is large enough, because the disk may have no space
  // for a new one.
  Segment left{segment.number, 0, nullptr};
  if (OpenSegment(files, paths, left).ok() && left.bytes >= needed) return files.SyncDirectory(paths.directory);
  if (!spare.path.empty()) {
    absl::Status status = SettleSpare(files);
    if (status.ok()) status = files.Rename(spare.path, paths.Segment(segment.number));
    if (!status.ok() && !absl::IsNotFound(status)) return status;
    spare.path.clear();
    if (status.ok()) return files.SyncDirectory(paths.directory);
  }
  return ProvideNewFile(files, paths);
}

// Makes reads of the spare return what a power loss would leave of it. Its last mark, for example, was never synced.
absl::Status SegmentPool::Allocation::SettleSpare(Files& files) {
  const auto file = files.Open(spare.path, OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->Sync();
  if (spare.is_doubted || !status.ok()) (*file)->LeaveCache();
  return status;
}

absl::Status SegmentPool::Allocation::ProvideNewFile(Files& files, const SegmentPaths& paths) {
  const absl::Status status = BeginNewFile(files, paths, wanted);
  if (!absl::IsResourceExhausted(status) || needed == wanted) return status;
  return BeginNewFile(files, paths, needed);
}

absl::Status SegmentPool::Allocation::BeginNewFile(Files& files, const SegmentPaths& paths, uint64_t bytes) {
  new_bytes = bytes;
  zeroed_bytes = 0;
  return FillSlice(files, paths, OpenMode::kCreate);
}

// Fills the next slice of the new file. After the last one, it gives the file its name.
absl::Status SegmentPool::Allocation::FillSlice(Files& files, const SegmentPaths& paths, OpenMode mode) {
  const auto file = files.Open(paths.Spare(0), mode);
  if (!file.ok()) return file.status();
  absl::Status status = mode == OpenMode::kCreate ? (*file)->Preallocate(new_bytes) : absl::OkStatus();
  const uint64_t begin = zeroed_bytes;
  zeroed_bytes = std::min(new_bytes, begin + std::clamp(new_bytes / 4, kSliceBytesMin, kSliceBytesMax));
  if (status.ok()) status = WriteZeros(**file, begin, zeroed_bytes);
  if (status.ok()) status = (*file)->Sync();
  return status.ok() && zeroed_bytes < new_bytes ? status : NameNewFile(files, paths, segment.number, status);
}

absl::Status CreateSegment(Files& files, const SegmentPaths& paths, uint32_t number, uint64_t file_bytes,
                           std::string_view content) {
  const auto file = files.Open(paths.Spare(0), OpenMode::kCreate);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->Preallocate(file_bytes);
  // No commit can be waiting for this disk yet, so the whole file shares one sync.
  if (status.ok()) status = WriteZeros(**file, content.size(), file_bytes);
  if (status.ok() && !content.empty()) status = (*file)->Write(0, content);
  if (status.ok()) status = (*file)->Sync();
  return NameNewFile(files, paths, number, status);
}

SegmentPool::SegmentPool(Files& files, SegmentPaths paths, uint64_t spare_bytes_max, Completion allocated)
    : files_(files), paths_(std::move(paths)), spare_bytes_max_(spare_bytes_max), allocated_(std::move(allocated)) {}

void SegmentPool::Start(Segment next) {
  next_ = std::move(next);
  first_undoubted_ = next_.number;
  // If the file cannot be read, an allocation tries again and then replaces it.
  if (HasNext() && !segments::Survey(*next_.file, paths_.Segment(next_.number), 0, next_.bytes, next_former_).ok()) {
    next_.file.reset();
  }
}

SegmentPool::Segment SegmentPool::TakeNext() {
  sealer_.Begin(next_.number, next_.bytes, std::exchange(next_former_, {}));
  return std::exchange(next_, {next_.number + 1, 0, nullptr});
}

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
  is_hurried_ = files_.is_offline();
  ContinueAllocating(std::make_shared<Allocation>(Allocation{needed, wanted, spare, {next_.number, 0, nullptr}}));
}

void SegmentPool::ContinueAllocating(const std::shared_ptr<Allocation>& made) {
  files_.RunInBackground(
      [&files = files_, paths = paths_, made, hurried = is_hurried_] { return made->Continue(files, paths, hurried); },
      lifetime_.Guard([this, made](const absl::Status& status) {
        if (status.ok() && !made->is_done()) return ContinueAllocating(made);
        is_allocating_ = false;
        allocation_ = status;
        next_ = std::move(made->segment);
        next_former_ = std::move(made->former);
        if (!made->spare.path.empty()) spares_.push_back(made->spare);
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
  spares_.push_back({spare, bytes, number < first_undoubted_});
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
