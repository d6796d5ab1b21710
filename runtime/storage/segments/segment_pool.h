// SegmentPool preallocates the next segment of a log in the background, and recycles released ones.
//
// A file gets a segment's name only once it has its full size, and is written only once that name is durable. The
// `Files` interface runs background work in order, so a read that was queued before a segment's release finds the
// segment intact. The pool also reads what a reused file holds, which the seals of its writes need (seal.h).
#ifndef LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEGMENT_POOL_H_
#define LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEGMENT_POOL_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/storage/segments/seal.h"

namespace lockstep::runtime {

// SegmentPaths names the files of one log. Its functions are also called in the background.
struct SegmentPaths {
  std::string directory;
  std::string (*segment)(const std::string& directory, uint32_t number);
  std::string (*spare)(const std::string& directory, uint32_t number);

  std::string Segment(uint32_t number) const { return segment(directory, number); }
  std::string Spare(uint32_t number) const { return spare(directory, number); }
};

// Durably creates the segment `number`, with `content` followed by zeros. It replaces a file of that name atomically.
absl::Status CreateSegment(Files& files, const SegmentPaths& paths, uint32_t number, uint64_t file_bytes,
                           std::string_view content);

class SegmentPool {
 public:
  struct Segment {
    uint32_t number = 0;
    uint64_t bytes = 0;
    std::unique_ptr<File> file;  // The file is null until the segment has been allocated.
  };

  // `allocated` reports the result of each allocation. `files` must outlive this object.
  SegmentPool(Files& files, SegmentPaths paths, uint64_t spare_bytes_max, Completion allocated);

  // Sets the next segment. Call it once, before the other methods.
  void Start(Segment next);

  // Returns the sealer of the current segment. The log resumes it at its start, and TakeNext moves it on.
  segments::Sealer& sealer() { return sealer_; }
  // Reports that a write to the current segment has failed, so that the page cache may differ from the disk.
  void DoubtCurrent() { first_undoubted_ = next_.number; }

  // Returns true if the next segment is ready and has at least this size.
  bool HasNext(uint64_t bytes = 0) const { return next_.file != nullptr && next_.bytes >= bytes; }
  uint32_t next_number() const { return next_.number; }
  // Hands the preallocated next segment over to the caller. Requires: HasNext().
  Segment TakeNext();
  // Starts to allocate the next segment, unless an allocation is in progress. It gets `wanted` bytes if there is space,
  // and at least `needed`.
  void Allocate(uint64_t needed, uint64_t wanted);
  // Makes the allocation in progress end after at most two more syncs, whatever the segment's size. The rest of the
  // file is then only preallocated, which makes its first writes slower. Call it when the segment is needed soon.
  void Hurry() { is_hurried_ = true; }
  // Returns the result of the last allocation.
  const absl::Status& allocation() const { return allocation_; }

  // Keeps a segment's file for reuse (as a spare), or removes it. A failed removal is retried by the next Release.
  void Release(uint32_t number, uint64_t bytes, bool is_reusable = true);
  void SetSpareBytesMax(uint64_t bytes) { spare_bytes_max_ = bytes; }
  uint64_t released_segments() const { return released_segments_; }
  void RemoveSpares();
  // Returns the total size of the next segment and of the spares.
  uint64_t file_bytes() const;

 private:
  struct Spare {
    std::string path;
    uint64_t bytes = 0;
    bool is_doubted = false;  // A write to the file may have failed.
  };
  struct Allocation;

  void ContinueAllocating(const std::shared_ptr<Allocation>& made);
  void Remove(const std::string& path);
  uint64_t spare_bytes() const;

  Files& files_;
  const SegmentPaths paths_;
  uint64_t spare_bytes_max_;
  const Completion allocated_;
  Segment next_;
  segments::Fingerprints next_former_;
  segments::Sealer sealer_;
  uint32_t first_undoubted_ = 0;  // No write to this segment or a later one has failed, in any process.
  bool is_allocating_ = false;
  bool is_hurried_ = false;
  absl::Status allocation_;
  // Lists the released segment files that are kept for reuse, oldest first. The rename of a file to its spare name may
  // still be queued.
  std::deque<Spare> spares_;
  // Holds the number in the newest spare file's name, or 0 before the first one. Spare files are numbered from 1,
  // because the file name with number 0 is used temporarily for a segment that is being created.
  uint32_t last_spare_ = 0;
  std::vector<std::string> unremoved_;  // Lists the paths that could not be removed or renamed.
  uint64_t released_segments_ = 0;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEGMENT_POOL_H_
