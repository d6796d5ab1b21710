// RecordingReader reads a node's recording, and holds only one record in memory at a time. The input is not trusted.
//
// A recording is a directory of rotating files (ring files), or one file that concatenates them (Recording in
// trace.proto). After corruption or truncation, reading resumes at the next ring file, which starts with the node's
// complete state.
#ifndef LOCKSTEP_TRACES_RECORDING_READER_H_
#define LOCKSTEP_TRACES_RECORDING_READER_H_

#include <cstdint>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// The names of the files in a recording directory end with this suffix.
inline constexpr const char* kRecordingSuffix = ".recording";

// Returns the files of a recording in order. If `path` is a file, that is the result. For a directory, the files are
// looked up in the directory itself, in `recording` (a node's data directory) and in `member/recording` (lockstepd's).
// Errors: NotFound, with a message that names what is missing; InvalidArgument for a listed name with a newline.
absl::StatusOr<std::vector<std::string>> RecordingFiles(const std::string& path);

// Returns true if `path` is a node's recording, rather than a trace of a simulated run or some other file.
bool IsRecording(const std::string& path);

// Tells damage from truncation, for a frame whose length exceeds the `rest` of its file. Returns true if a part of
// `rest` has the frame's checksum, so that the frame is complete and its length is wrong.
bool HasWrongLength(std::string_view rest, uint32_t checksum);

// A RecordingPiece is a range of bytes in a file. The range holds one or more of a recording's rotating files.
struct RecordingPiece {
  std::string file;
  uint64_t begin = 0;
  uint64_t end = UINT64_MAX;
};

class RecordingReader {
 public:
  // `files` must come from RecordingFiles.
  explicit RecordingReader(std::vector<std::string> files);
  static RecordingReader OfPieces(std::vector<RecordingPiece> pieces);

  // Reads the next record. Returns false at the end of the recording.
  // Errors, with file name and offset: OutOfRange if a file ends inside a record, as after a crash; DataLoss for
  // corruption; Unimplemented for another format version; NotFound if a file cannot be opened. After an error, the next
  // call resumes at the next header.
  absl::StatusOr<bool> Next(proto::Record* record);

  // Returns the file name and offset of the last record read.
  std::string Place() const;

 private:
  absl::StatusOr<bool> ReadHere(proto::Record* record);
  absl::Status ReadFirstLine();
  // Skips to the recording's next log file. One file on disk may hold several concatenated log files. Returns true
  // if another one starts in the open file at or after offset `from`. Otherwise returns false, and reading
  // continues with the next entry of `files_`.
  bool SkipToNextFile(uint64_t from);
  bool OpenNext();
  std::string Read(size_t bytes);
  absl::Status Damage(const std::string& what) const;

  std::vector<RecordingPiece> files_;
  size_t opened_ = 0;  // Counts the `files_` that have been opened so far.
  std::ifstream in_;
  uint64_t offset_ = 0;  // Holds the read position in the open file.
  uint64_t record_offset_ = 0;
  uint64_t scan_from_ = 0;    // After an incomplete record, the search for the next file header starts here.
  bool wants_header_ = true;  // This is true if the next record must be a header.
};

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_RECORDING_READER_H_
