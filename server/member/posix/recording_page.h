// The pages from which a member's recording is fetched while it runs: /recording lists its files, a line for each with
// name, bytes and the time of the last change; /recording/NAME?from=N has the bytes of one from N on, a piece at a
// time.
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
  int64_t changed_seconds = 0;  // Since 1970.
};

// The files of a recording in `folder`, oldest first. Errors: NotFound.
absl::StatusOr<std::vector<RecordingFile>> ListRecording(const std::string& folder);

// Answers a request below kRecordingPath.
HttpResponse ServeRecording(const std::string& folder, const HttpRequest& request);

// What ServeRecording lists. Errors: InvalidArgument.
absl::StatusOr<std::vector<RecordingFile>> ParseRecordingList(const std::string& text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_
