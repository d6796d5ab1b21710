// Committer implements group commit for the shared log. It decides which records go into each frame (a batch that
// is written and synced as a unit), when the next segment file begins, and when the oldest segment is
// garbage-collected.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_COMMITTER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_COMMITTER_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/frame_writer.h"
#include "extras/groups/shared_log/live_index.h"
#include "extras/groups/shared_log/options.h"
#include "extras/groups/shared_log/rewriter.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/storage/segments/segment_pool.h"

namespace lockstep::runtime::shared_log {

class Committer {
 public:
  // The references must outlive this object.
  Committer(Files& files, Scheduler& scheduler, SharedLogOptions options);
  // Recovers the log. Call it once, first. Errors: those of SharedLog::Open.
  absl::Status Open();

  // Makes `records` durable atomically, applies them to the index, and then calls `done`. `store` is the id of the
  // group whose LogStore submitted the records, or 0 if they do not come from a LogStore.
  void Submit(uint64_t store, std::vector<GroupRecord> records, Completion done);
  // Returns true if a commit of this group's LogStore is pending.
  bool IsCommitting(uint64_t store) const;

  // The next four methods implement the SharedLog methods of the same names.
  void Flush();
  absl::Status space(uint64_t pending_bytes) const;
  void RemoveSpares() { pool_.RemoveSpares(); }
  SharedLogStats stats() const;

  const LiveIndex& index() const { return index_; }
  Files& files() const { return files_; }
  const SharedLogOptions& options() const { return options_; }

 private:
  struct Request {
    uint64_t store = 0;
    std::vector<GroupRecord> records;
    uint64_t bytes = 0;
    Completion done;
  };

  void ScheduleFrame();
  void StartFrame();
  // Ensures that the current segment can take a frame with `bytes` of records, switching to the next segment if
  // necessary. Returns false if the next segment is not ready yet.
  bool MakeRoom(uint64_t bytes);
  void WriteFrame(uint64_t copy_room, bool takes_requests);
  void OnWritten(const absl::StatusOr<LogAddress>& frame, uint64_t copied_bytes);
  void Allocate(uint64_t record_bytes);
  void OnAllocated(const absl::Status& status);
  // Calls the callbacks of `requests` with `status`. A callback may destroy this object.
  void Answer(std::vector<Request> requests, const absl::Status& status);
  void BackOff();

  uint32_t FirstNeededSegment() const;
  bool WantsRewriting(uint32_t oldest) const;
  void ContinueRewriting();

  Files& files_;
  const SharedLogOptions options_;
  LiveIndex index_;
  SegmentPool pool_;
  FrameWriter writer_;
  Rewriter rewriter_;
  SharedLogStats stats_;

  std::deque<Request> queue_;
  bool is_writing_ = false;
  std::vector<Request> writing_;      // Holds the requests of the group commit that is being written.
  std::vector<GroupRecord> records_;  // Holds the records of the group commit that is being written.
  uint64_t bytes_since_step_ = 0;     // Counts the request bytes written since the last garbage collection step.
  uint64_t largest_request_ = 0;      // Holds the size of the largest request in the current segment.

  Timer frame_timer_;
  Timer mark_timer_;
  // This timer is set after an error. Until it fires, garbage collection is suspended and only the records that
  // callers submit are written, so that a failing disk is not kept busy.
  Timer retry_timer_;
  // This timer is set after a failed allocation. Until it fires, a segment is allocated only if a request needs it.
  Timer allocation_timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_COMMITTER_H_
