// Rewriter supplies copies of the live records of the oldest segment, so that the segment can be released.
//
// Only payloads are read in advance, because they never change. A record's liveness and its other fields are taken
// from the LiveIndex when its frame is built. The copies come first in that frame, and no other frame is pending
// then. A copy therefore repeats the current state, and cannot undo a later vote, truncation or tombstone.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REWRITER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REWRITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/shared_log/live_index.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime::shared_log {

class Rewriter {
 public:
  // `step_read` reports the result of each ReadStep. The references must outlive this object.
  Rewriter(Files& files, const std::string& directory, const LiveIndex& index, Completion step_read);

  // Returns true if no read is pending and no copies are waiting to be written, so that ReadStep may be called.
  bool is_idle() const { return !is_reading_ && staged_.empty(); }
  // Returns true if garbage collection has started to copy the live records out of `segment`.
  bool has_begun(uint32_t segment) const { return segment_ == segment; }
  // Starts to read about `bytes` of the live records of `segment`, so that TakeCopies can return copies of them.
  // Requires: is_idle(), and no copies are being written.
  void ReadStep(uint32_t segment, uint64_t bytes);

  // Returns the size of the next copied record that is ready to be written, or 0 if there is none.
  uint64_t NextCopyBytes();
  // Appends as many copies of live records to `records` as fit into `room` bytes, and returns their size. If the
  // write of their frame fails, a later ReadStep prepares those copies again.
  uint64_t TakeCopies(uint64_t room, std::vector<GroupRecord>& records);

 private:
  struct Staged {
    SlotName slot;
    bool needs_read = false;
    Payload command;
  };

  Files& files_;
  const std::string& directory_;
  const LiveIndex& index_;
  const Completion step_read_;
  uint32_t segment_ = 0;
  std::vector<SlotName> plan_;  // Lists the records that were live when the pass over the segment began.
  size_t planned_ = 0;          // Counts the elements of `plan_` that have been handled.
  std::deque<Staged> staged_;
  bool is_reading_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REWRITER_H_
