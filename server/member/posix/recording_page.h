// This file implements the HTTP endpoints for downloading the execution that a running member records for replay.
// /recording lists the files, one per line, with name, size and modification time. /recording/NAME?from=N returns
// one chunk of a file, starting at offset N.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/http/http_pages.h"

namespace lockstep::runtime {

inline constexpr const char* kRecordingPath = "/recording";
inline constexpr size_t kRecordingPieceBytes = 256 << 10;

struct RecordingFile {
  std::string name;
  uint64_t bytes = 0;
  int64_t changed_seconds = 0;  // Holds the modification time, in seconds since 1970.
};

// Lists the files of the recording in `directory`, oldest first. Errors: NotFound.
absl::StatusOr<std::vector<RecordingFile>> ListRecording(const std::string& directory);

// Answers a request below kRecordingPath.
HttpResponse ServeRecording(const std::string& directory, const HttpRequest& request);

// Parses the file list that ServeRecording returns. Errors: InvalidArgument.
absl::StatusOr<std::vector<RecordingFile>> ParseRecordingList(const std::string& text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_
