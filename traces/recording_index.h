// These functions find the rotating files (ring files) that are concatenated in saved recordings, and merge several
// saved recordings of one member.
#ifndef LOCKSTEP_TRACES_RECORDING_INDEX_H_
#define LOCKSTEP_TRACES_RECORDING_INDEX_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "traces/recording_reader.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// A member writes its recording as a series of rotating log files, which may later be concatenated into one file
// on disk. A RingFile is the byte range of one such log file, including any unreadable bytes that follow it.
struct RingFile {
  RecordingPiece piece;
  proto::Recording header;  // The header is empty for damaged bytes at the start of a recording.
};

// Lists the rotating files (ring files) that make up the recording at `path`. Errors: those of RecordingFiles.
absl::StatusOr<std::vector<RingFile>> ListRingFiles(const std::string& path);

struct MemberRecording {
  std::string name;  // The name lists the paths from which the recording was merged.
  std::vector<RecordingPiece> pieces;
};

// Returns one recording for each member. A recording is a series of rotating log files, and recordings saved at
// different times may hold copies of the same log file. Only the longest copy is kept. A member's clusters
// before and after --force-new-cluster count as related. Errors: those of RecordingFiles; InvalidArgument for
// members of unrelated clusters.
absl::StatusOr<std::vector<MemberRecording>> MergeRecordings(const std::vector<std::string>& paths);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_RECORDING_INDEX_H_
