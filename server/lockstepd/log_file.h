// LogFile appends log lines to a file, and rotates the file when it is full.
//
// A rotated file stays in its directory and gets a timestamp: member.log becomes member-2026-12-21T03-04-05.678.log.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Parses the value of --log-rotation-config-json. Errors: InvalidArgument.
absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json);

// Returns true if `output`, an element of --log-outputs, is a file path.
bool IsLogFile(std::string_view output);

class LogFile {
 public:
  // Opens or creates the file for appending. Without `rotation`, it grows without limit. Errors: InvalidArgument if the
  // file cannot be opened.
  static absl::StatusOr<std::unique_ptr<LogFile>> Open(const std::string& path, std::optional<LogRotation> rotation);
  ~LogFile();
  LogFile(const LogFile&) = delete;
  LogFile& operator=(const LogFile&) = delete;

  // Writes `line`, which includes its newline, in one system call. The line is lost if the write fails. Any
  // thread may call this.
  void Write(std::string_view line);

 private:
  LogFile(std::string path, std::optional<LogRotation> rotation, int fd, uint64_t bytes);

  void Rotate();
  void RemoveOld() const;

  const std::string path_;
  const std::optional<LogRotation> rotation_;
  std::mutex mutex_;  // The mutex guards the remaining fields.
  int fd_;
  uint64_t bytes_;
};

using LogOutput = std::function<void(std::string_view line)>;

// Returns a function that writes to all of --log-outputs. Errors: those of LogFile::Open.
absl::StatusOr<LogOutput> OpenLogOutputs(const std::vector<std::string>& outputs,
                                         const std::optional<LogRotation>& rotation);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_
