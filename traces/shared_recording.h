// A shared recording (shared_recording_format.h) holds the steps of all Raft groups of one process. ExtractGroup
// converts the steps of one group into an ordinary recording of a single member.
//
// The input is not trusted. Only one frame is in memory at a time. After damage, reading resumes at the next of the
// recording's rotating files.
#ifndef LOCKSTEP_TRACES_SHARED_RECORDING_H_
#define LOCKSTEP_TRACES_SHARED_RECORDING_H_

#include <cstdint>
#include <ostream>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace lockstep::traces {

// Returns true if one of the files that RecordingFiles finds at `path` is a shared recording, which holds all Raft
// groups of one process.
bool IsSharedRecording(const std::string& path);

struct ExtractedGroup {
  std::set<uint64_t> groups;        // Lists all groups that can be replayed from the recording.
  std::vector<std::string> damage;  // Describes each part of the recording that could not be read.
  bool is_corrupt = false;          // This is true if a crash does not explain all of `damage`.
};

// Writes the recording of `group` to `out`. Nothing is written if the group is not in the result's `groups`.
// Errors: those of RecordingFiles; Unimplemented for another version of the format; Unavailable if a file cannot be
// read or `out` cannot be written.
absl::StatusOr<ExtractedGroup> ExtractGroup(const std::string& path, uint64_t group, std::ostream& out);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_SHARED_RECORDING_H_
