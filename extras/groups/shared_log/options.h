// This header defines the options of a SharedLog, and the values that it reports.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "core/types.h"

namespace lockstep::runtime {

struct SharedLogOptions {
  std::string directory = "shared-log";
  // `cluster` and `process` identify the log's owner. A log that another process created is refused.
  uint64_t cluster = 0;
  NodeId process;
  // GroupSetOptions describes these three fields.
  uint64_t segment_bytes = 4 << 20;
  uint64_t spare_bytes_max = 128 << 20;
  uint64_t rewrite_step_bytes = 256 << 10;
  // After this long without a commit, the log writes a marker saying that the last commit is durable. Until then,
  // recovery takes a sector of that commit that has its former content for a torn write. The marker costs no sync.
  int64_t mark_micros = 10'000;
  // After an error, the log waits this long before it resumes segment preallocation and garbage collection.
  int64_t retry_micros = 1'000'000;
};

// LoggedGroup describes what the log knows about a group.
struct LoggedGroup {
  enum class State : uint8_t {
    kUnknown,    // The log has no record of the group.
    kLive,       // The log holds a replica.
    kRemoved,    // The replica was removed. A new one needs a higher incarnation than `replica`.
    kDestroyed,  // The group was destroyed, and its id cannot be used until it is released.
  };
  State state = State::kUnknown;
  NodeId replica;  // Identifies the live replica, or else the last one, if there was one.
  // Holds the total size of the group's live records, which are those that recovery still needs.
  uint64_t live_bytes = 0;
};

struct SharedLogStats {
  size_t segments = 0;      // A restart would read this many segments.
  uint64_t file_bytes = 0;  // Holds the size of all files, including preallocated and spare segments.
  uint64_t live_bytes = 0;  // Holds the total size of the records that recovery still needs.
  // The following counters start at 0 when the log is opened.
  uint64_t syncs = 0;            // Counts the successful group commits.
  uint64_t commits = 0;          // Counts the requests in successful group commits.
  uint64_t written_bytes = 0;    // Counts the bytes of successful group commits, including rewritten records.
  uint64_t rewritten_bytes = 0;  // Counts the bytes of the records that were copied out of old segments.
  uint64_t released_segments = 0;
  // The next two fields describe the recovery that Open performed.
  uint64_t replayed_bytes = 0;
  uint64_t torn_bytes = 0;  // Holds the size of the unacknowledged write that a crash had interrupted.
  // Holds the result of garbage collection's last attempt to read records. DataLoss names a damaged entry. That
  // entry's segment and all later ones stay on disk until its group compacts the entry away.
  absl::Status rewrite_status;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_OPTIONS_H_
