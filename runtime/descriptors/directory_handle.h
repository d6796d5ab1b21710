// A DirectoryHandle keeps a directory reachable, even if it is renamed and another one takes its name.
//
// It offers a path that the kernel resolves from the open descriptor, so that it also serves libraries that take only
// paths, such as RocksDB.
#ifndef LOCKSTEP_RUNTIME_DESCRIPTORS_DIRECTORY_HANDLE_H_
#define LOCKSTEP_RUNTIME_DESCRIPTORS_DIRECTORY_HANDLE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace lockstep::runtime {

// The class is thread-safe.
class DirectoryHandle {
 public:
  // Errors: FailedPrecondition if /proc is not mounted.
  static absl::Status CheckProc();

  // If the directory cannot be opened, the handle stands for the name `path`, whose use then reports the error.
  // Requires: CheckProc has succeeded.
  explicit DirectoryHandle(std::string path);
  DirectoryHandle(const DirectoryHandle&) = delete;
  DirectoryHandle& operator=(const DirectoryHandle&) = delete;
  ~DirectoryHandle();

  // The result must not be used once this object has been destroyed.
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  int fd_ = -1;
};

// These replace the paths of open handles in a message by the present names of their directories.
std::string WithDirectoryNames(std::string_view text);
absl::Status WithDirectoryNames(const absl::Status& status);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DESCRIPTORS_DIRECTORY_HANDLE_H_
