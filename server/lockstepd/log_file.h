// LogFile: a file of log lines that is begun anew once it is full.
//
// The full one keeps its folder and gets the time into its name: member.log becomes member-2026-12-21T03-04-05.678.log.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/telemetry/log_rotation.h"

namespace lockstep::runtime {

// From --log-rotation-config-json. Errors: InvalidArgument.
absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json);

// Whether an output of --log-outputs is a file's path.
bool IsLogFile(std::string_view output);

class LogFile {
 public:
  // Goes on with the file, if there is one. Without `rotation` it grows for ever. Errors: those of the file.
  static absl::StatusOr<std::unique_ptr<LogFile>> Open(const std::string& path, std::optional<LogRotation> rotation);
  ~LogFile();
  LogFile(const LogFile&) = delete;
  LogFile& operator=(const LogFile&) = delete;

  // One line with its end, in one piece. What cannot be written is lost.
  void Write(std::string_view line);

 private:
  LogFile(std::string path, std::optional<LogRotation> rotation, int fd, uint64_t bytes);

  void BeginAnew();
  void RemoveOld() const;

  const std::string path_;
  const std::optional<LogRotation> rotation_;
  int fd_;
  uint64_t bytes_;
};

using LogOutput = std::function<void(std::string_view line)>;

// One output for all of --log-outputs. Errors: those of the files.
absl::StatusOr<LogOutput> OpenLogOutputs(const std::vector<std::string>& outputs,
                                         const std::optional<LogRotation>& rotation);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_LOG_FILE_H_
