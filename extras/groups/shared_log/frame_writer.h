// FrameWriter appends frames to the current segment of the shared log, one at a time, and tracks the log's segments.
//
// A write covers whole blocks, so that it can bypass the page cache. After a failed write or sync, the segment's
// content after its last good frame is unknown, so nothing more is written to that segment.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FRAME_WRITER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FRAME_WRITER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/options.h"
#include "extras/groups/shared_log/recovery.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/storage/segments/segment_pool.h"

namespace lockstep::runtime::shared_log {

class FrameWriter {
 public:
  // Returns a size at which a new segment has room for a frame with `record_bytes` of records.
  static uint64_t SegmentBytesFor(uint64_t record_bytes);

  // The references must outlive this object.
  FrameWriter(Files& files, const SharedLogOptions& options, SegmentPool& pool)
      : files_(files), options_(options), pool_(pool) {}

  // Prepares to append after recovery. It syncs the recovered log, erases its torn tail, removes the files that
  // are no longer needed, and starts the SegmentPool.
  absl::Status Resume(const RecoveredFiles& recovered);

  // Returns how many bytes of records fit into one more frame of the current segment. Empty frames, which must be
  // writable even when the disk is full, may also use the place of the last seal.
  uint64_t room() const;
  bool has_room_for_empty_frame() const;
  // Returns true if a durable frame records that the next segment exists, so that recovery would detect its loss.
  bool has_announced_next() const { return last_segment_ >= pool_.next_number(); }
  // Switches appends to the next segment. Requires: the SegmentPool has that segment ready, and no write is pending.
  void BeginNextSegment();

  // Writes and syncs a frame, and reports its address. Segments before `first_segment` are then released.
  // Requires: the frame fits, and no write is pending.
  using Done = std::function<void(const absl::StatusOr<LogAddress>&)>;
  void Write(std::span<const GroupRecord> records, uint32_t first_segment, Done done);
  // Writes an empty frame without syncing it. If recovery finds this frame, it knows that the preceding one was synced.
  // Requires: no write is pending.
  void Mark();

  // Returns the segments in use, starting at the oldest one that recovery needs. The preallocated next segment is
  // not included.
  const std::map<uint32_t, SegmentSize>& segments() const { return segments_; }
  uint32_t current_segment() const { return end_.address.segment; }
  // Returns the segment that holds the last durable frame.
  uint32_t synced_segment() const { return synced_.address.segment; }

 private:
  // End holds the address at which a frame ends, and the checksum to which the next frame is chained.
  struct End {
    LogAddress address;
    uint32_t chain = 0;
  };

  absl::Status AdoptNextSegment(const RecoveredFiles& recovered);
  absl::Status RecordNewestSegment();
  uint64_t free_bytes() const;

  Files& files_;
  const SharedLogOptions& options_;
  SegmentPool& pool_;
  uint32_t salt_ = 0;
  std::map<uint32_t, SegmentSize> segments_;
  uint32_t last_segment_ = 0;  // Holds FrameHeader::last_segment of the last durable frame.

  std::unique_ptr<File> file_;  // Frames are appended to this segment file.
  // This file names a segment that no frame has announced. It is null if a full disk had no room for it.
  std::unique_ptr<File> newest_;
  End synced_;
  // Holds the end of the written data. It is ahead of `synced_` in two cases: Mark() has written an empty frame
  // without syncing it, or the writer has moved to a new segment and has not synced a frame there yet.
  End end_;
  // Holds the bytes before `end_` that the next write must repeat, because synced writes cover whole blocks.
  std::string tail_;
  bool needs_mark_ = false;
  bool is_abandoned_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FRAME_WRITER_H_
