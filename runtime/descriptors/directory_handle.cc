#include "runtime/descriptors/directory_handle.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "runtime/descriptors/forks.h"
#include "runtime/descriptors/standard_streams.h"

namespace lockstep::runtime {
namespace {

// Unlike /proc/self, this directory outlasts the main thread.
constexpr std::string_view kDescriptors = "/proc/thread-self/fd/";

}  // namespace

absl::Status DirectoryHandle::CheckProc() {
  if (struct stat found{}; stat(std::string(kDescriptors).c_str(), &found) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError("cannot reach a data directory through /proc/thread-self: mount /proc");
}

DirectoryHandle::DirectoryHandle(std::string path) : path_(std::move(path)) {
  fd_ =
      HideFromChildren(AvoidStandardStreams([this] { return open(path_.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC); }));
  if (fd_ >= 0) path_ = std::string(kDescriptors) + std::to_string(fd_);
}

DirectoryHandle::~DirectoryHandle() {
  if (fd_ < 0) return;
  ReleaseHidden(fd_);
  close(fd_);
}

std::string WithDirectoryNames(std::string_view text) {
  constexpr std::string_view kDeleted = " (deleted)";
  std::string named;
  for (size_t at = text.find(kDescriptors); at != std::string_view::npos; at = text.find(kDescriptors)) {
    const size_t end = std::min(text.find_first_not_of("0123456789", at + kDescriptors.size()), text.size());
    const std::string_view link = text.substr(at, end - at);
    std::error_code error;
    std::string name = std::filesystem::read_symlink(link, error);
    if (name.ends_with(kDeleted)) name.resize(name.size() - kDeleted.size());
    named.append(text.substr(0, at)).append(error ? link : name);
    text.remove_prefix(end);
  }
  return named.append(text);
}

absl::Status WithDirectoryNames(const absl::Status& status) {
  return status.ok() ? status : absl::Status(status.code(), WithDirectoryNames(std::string(status.message())));
}

}  // namespace lockstep::runtime
