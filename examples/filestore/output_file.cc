#include "examples/filestore/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "absl/strings/escaping.h"

namespace filestore {
namespace {

std::atomic<const char*> remove_on_signal = nullptr;

void RemoveAndExit(int signal) {
  if (const char* const path = remove_on_signal) unlink(path);
  std::signal(signal, SIG_DFL);
  raise(signal);
}

mode_t DefaultMode() {
  const mode_t mask = umask(0);
  umask(mask);
  return 0666 & ~mask;
}

}  // namespace

absl::Status FileError(const std::string& path) {
  const std::string reason = std::generic_category().message(errno);
  return absl::UnknownError(absl::CEscape(path) + ": " + reason);
}

OutputFile::~OutputFile() {
  if (!temporary_.empty()) unlink(temporary_.c_str());
  remove_on_signal = nullptr;
  if (fd_ >= 0) close(fd_);
}

absl::Status OutputFile::Open(const std::string& path) {
  path_ = path;
  struct stat existing {};
  const bool exists = stat(path.c_str(), &existing) == 0;
  if (path == "-" || (exists && !S_ISREG(existing.st_mode))) {
    fd_ = path == "-" ? dup(STDOUT_FILENO) : open(path.c_str(), O_WRONLY | O_CLOEXEC);
    return fd_ >= 0 ? absl::OkStatus() : FileError(path);
  }
  // If the path is a symbolic link, its target is replaced.
  std::error_code error;
  if (exists) path_ = std::filesystem::canonical(path, error);
  if (error) return FileError(path);
  std::string pattern = std::filesystem::path(path_).replace_filename(".filestore-XXXXXX");
  fd_ = mkostemp(pattern.data(), O_CLOEXEC);
  if (fd_ < 0) return FileError(path);
  temporary_ = pattern;
  remove_on_signal = temporary_.c_str();
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(signal, RemoveAndExit) == SIG_IGN) std::signal(signal, SIG_IGN);
  }
  return fchmod(fd_, exists ? existing.st_mode & 0777 : DefaultMode()) == 0 ? absl::OkStatus() : FileError(path);
}

absl::Status OutputFile::Append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return FileError(path_);
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

absl::Status OutputFile::Commit() {
  if (temporary_.empty()) return absl::OkStatus();
  if (fsync(fd_) != 0 || rename(temporary_.c_str(), path_.c_str()) != 0) return FileError(path_);
  remove_on_signal = nullptr;
  temporary_.clear();
  return absl::OkStatus();
}

}  // namespace filestore
