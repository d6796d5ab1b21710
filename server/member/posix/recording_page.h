// This file implements the HTTP endpoints for downloading the execution that a running member records for replay.
// /recording lists the files, one per line, with name, size and modification time. /recording/NAME?from=N returns
// one chunk of a file, starting at offset N.
//
// Anyone may call them, so a file with recorded responses is refused unless its hashes are known to have a secret salt.
// The files do not tell. The file `salted` beside them holds the number of the first one for which that is known.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/http/http_pages.h"

namespace lockstep::server {

inline constexpr const char* kRecordingPath = "/recording";
inline constexpr const char* kSaltedName = "salted";
inline constexpr size_t kRecordingPieceBytes = 256 << 10;

struct RecordingFile {
  std::string name;
  uint64_t bytes = 0;
  int64_t changed_seconds = 0;  // Holds the modification time, in seconds since 1970.
};

// Lists the files of the recording in `directory`, oldest first. Errors: NotFound.
absl::StatusOr<std::vector<RecordingFile>> ListRecording(const std::string& directory);

// Returns the content that the file kSaltedName needs before a member adds responses to the recording in `directory`,
// or nothing if the file is right already.
std::optional<std::string> SaltedFileUpdate(const std::string& directory, bool has_salt);

// One thread at a time may use a RecordingPage.
class RecordingPage {
 public:
  // Answers a request below kRecordingPath.
  HttpResponse Serve(const std::string& directory, const HttpRequest& request);

 private:
  // Returns true if the file has recorded responses, or damage that could hide some.
  bool MayHaveAnswers(const std::string& path, bool is_new_download);

  // The chunks of one file need only one scan. It has found no response before this offset.
  std::string scanned_path_;
  uint64_t scanned_bytes_ = 0;
};

// Parses the file list that RecordingPage returns. Errors: InvalidArgument.
absl::StatusOr<std::vector<RecordingFile>> ParseRecordingList(const std::string& text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_RECORDING_PAGE_H_
