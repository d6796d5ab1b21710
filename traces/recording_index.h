// Finds the ring files inside saved recordings, and merges several saved recordings of one member.
#ifndef LOCKSTEP_TRACES_RECORDING_INDEX_H_
#define LOCKSTEP_TRACES_RECORDING_INDEX_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "traces/recording_reader.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// One file of a ring. Damaged bytes belong to the file before them.
struct RingFile {
  RecordingPiece piece;
  proto::Recording header;  // Empty for damaged bytes at the beginning.
};

// Errors: those of RecordingFiles.
absl::StatusOr<std::vector<RingFile>> ListRingFiles(const std::string& path);

struct MemberRecording {
  std::string name;  // The paths that it was merged from.
  std::vector<RecordingPiece> pieces;
};

// Returns one recording for each member. Where saves of a member overlap, each file of its ring appears once, in its
// longest copy. A member that was forced into a new cluster links the two clusters.
// Errors: those of RecordingFiles; InvalidArgument for members of unrelated clusters.
absl::StatusOr<std::vector<MemberRecording>> MergeRecordings(const std::vector<std::string>& paths);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_RECORDING_INDEX_H_
