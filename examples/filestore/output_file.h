// OutputFile is the destination of a download. A regular file gets its name only when it is complete and synced.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_OUTPUT_FILE_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_OUTPUT_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace filestore {

// Converts errno to a status that describes a failed operation on `path`.
absl::Status FileError(const std::string& path);

// A process may have one OutputFile at a time, because it installs signal handlers.
class OutputFile {
 public:
  OutputFile() = default;
  // Removes the temporary file unless Commit has succeeded. SIGINT, SIGTERM and SIGHUP remove it too.
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  // Creates a temporary file next to `path`. Devices, pipes and "-", the standard output, are written directly.
  absl::Status Open(const std::string& path);
  absl::Status Append(std::string_view bytes);
  // Syncs the temporary file and renames it to the path that was passed to Open.
  absl::Status Commit();

 private:
  std::string path_;
  std::string temporary_;  // The path is empty if there is no temporary file.
  int fd_ = -1;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_OUTPUT_FILE_H_
