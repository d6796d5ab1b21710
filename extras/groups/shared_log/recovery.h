// Recovery reads a shared log and distinguishes a torn tail from damage (FORMAT.md). It changes no file.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_RECOVERY_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_RECOVERY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/live_index.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/files.h"

namespace lockstep::runtime::shared_log {

struct SegmentSize {
  uint64_t file_bytes = 0;
  uint64_t used_bytes = 0;  // This many leading bytes of the segment file hold valid log data.
};

// RecoveredFiles holds what a writer needs to continue the log.
struct RecoveredFiles {
  uint32_t salt = 0;
  // Lists the segment files by number, from the oldest one that recovery had to replay. The list includes any files
  // beyond the log's `end`, such as a preallocated segment; those do not start with a complete frame.
  std::map<uint32_t, SegmentSize> segments;
  bool ends_with_unused_segment = false;  // Nothing has been written to the highest segment.
  // Lists the paths of the files that recovery does not need: released segments and spares kept for reuse.
  std::vector<std::string> garbage;

  FrameHeader last_frame;
  LogAddress end;
  // Holds the log's last bytes up to `end`, which the writer must write and sync again. They start at the first
  // block that is not known to have been synced.
  std::string unproven;

  uint64_t replayed_bytes = 0;
  uint64_t torn_bytes = 0;
};

// Replays the log into `index`, which must be empty. Errors: those of SharedLog::Open.
absl::StatusOr<RecoveredFiles> Recover(Files& files, const SharedLogOptions& options, LiveIndex& index);

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_RECOVERY_H_
