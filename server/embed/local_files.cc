// This file implements the file functions of this_process.h.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "runtime/descriptors/standard_streams.h"
#include "server/embed/local_disk.h"
#include "server/embed/simulator.h"
#include "server/embed/this_process.h"

namespace lockstep::kv::this_process::files {
namespace {

using internal::LocalDisk;

std::string DirectoryOf(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  return parent.empty() ? "." : parent;
}

class RealDisk final : public LocalDisk {
 public:
  absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset, size_t bytes_max) override {
    std::string bytes;
    const absl::Status status = WithFile("read", path, O_RDONLY, [&](int fd) {
      for (std::array<char, 16 << 10> piece; true;) {
        const ssize_t count =
            TEMP_FAILURE_RETRY(pread(fd, piece.data(), std::min(piece.size(), bytes_max - bytes.size()),
                                     static_cast<off_t>(offset + bytes.size())));
        if (count <= 0) return count == 0;
        bytes.append(piece.data(), static_cast<size_t>(count));
      }
    });
    if (!status.ok()) return status;
    return bytes;
  }

  absl::Status Write(const std::string& path, Place place, uint64_t offset, std::string_view bytes) override {
    const int flag = place == Place::kWhole ? O_TRUNC : place == Place::kEnd ? O_APPEND : 0;
    return WithFile("write", path, O_WRONLY | O_CREAT | flag, [&](int fd) {
      if (offset != 0 && lseek(fd, static_cast<off_t>(offset), SEEK_SET) < 0) return false;
      while (!bytes.empty()) {
        const ssize_t count = TEMP_FAILURE_RETRY(write(fd, bytes.data(), bytes.size()));
        if (count < 0) return false;
        bytes.remove_prefix(static_cast<size_t>(count));
      }
      return true;
    });
  }

  absl::Status Sync(const std::string& path) override {
    return WithFile("sync", path, O_RDONLY, [](int fd) { return fsync(fd) == 0; });
  }

  absl::Status Truncate(const std::string& path, uint64_t bytes) override {
    return WithFile("truncate", path, O_WRONLY,
                    [=](int fd) { return ftruncate(fd, static_cast<off_t>(bytes)) == 0 && fsync(fd) == 0; });
  }

  absl::Status Rename(const std::string& from, const std::string& to) override {
    return Check("rename", from, std::rename(from.c_str(), to.c_str()) == 0);
  }

  absl::Status Remove(const std::string& path) override {
    return Check("remove", path, std::remove(path.c_str()) == 0);
  }

  absl::Status MakeDirectory(const std::string& path) override {
    if (std::error_code error; std::filesystem::is_directory(path, error)) return absl::OkStatus();
    const std::string parent = DirectoryOf(path);
    absl::Status status = parent == path ? absl::OkStatus() : MakeDirectory(parent);
    if (status.ok()) status = Check("create", path, mkdir(path.c_str(), 0777) == 0);
    if (std::error_code error; std::filesystem::is_directory(path, error)) return Sync(parent);
    return status;
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
      names.push_back(at->path().filename());
    if (error) return absl::ErrnoToStatus(error.value(), path + ": cannot list");
    return names;
  }

 private:
  static absl::Status Check(const char* verb, const std::string& path, bool has_succeeded) {
    const int error = errno;
    return has_succeeded ? absl::OkStatus() : absl::ErrnoToStatus(error, path + ": cannot " + verb);
  }

  // Runs `work` on the open file. It returns false, and sets errno, if it fails.
  template <typename Work>
  static absl::Status WithFile(const char* verb, const std::string& path, int flags, const Work& work) {
    const int fd = runtime::AvoidStandardStreams([&] { return open(path.c_str(), flags | O_CLOEXEC, 0666); });
    absl::Status status = Check(verb, path, fd >= 0 && work(fd));
    if (fd >= 0) status.Update(Check(verb, path, close(fd) == 0));
    return status;
  }
};

LocalDisk& Disk() {
  static RealDisk real;
  internal::Simulator* const simulator = internal::Simulator::Current();
  return simulator == nullptr ? real : simulator->disk();
}

}  // namespace

absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset, size_t bytes_max) {
  return Disk().Read(path, offset, bytes_max);
}

absl::Status Write(const std::string& path, std::string_view bytes) {
  return Disk().Write(path, LocalDisk::Place::kWhole, 0, bytes);
}

absl::Status WriteAt(const std::string& path, uint64_t offset, std::string_view bytes) {
  return Disk().Write(path, LocalDisk::Place::kOffset, offset, bytes);
}

absl::Status Append(const std::string& path, std::string_view bytes) {
  return Disk().Write(path, LocalDisk::Place::kEnd, 0, bytes);
}

absl::Status Sync(const std::string& path) { return Disk().Sync(path); }

absl::Status Truncate(const std::string& path, uint64_t bytes) { return Disk().Truncate(path, bytes); }

absl::Status Replace(const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".new";
  absl::Status status = Write(temporary, bytes);
  if (status.ok()) status = Sync(temporary);
  if (status.ok()) status = Rename(temporary, path);
  return status.ok() ? Sync(DirectoryOf(path)) : status;
}

absl::Status Rename(const std::string& from, const std::string& to) { return Disk().Rename(from, to); }

absl::Status Remove(const std::string& path) { return Disk().Remove(path); }

absl::Status MakeDirectory(const std::string& path) { return Disk().MakeDirectory(path); }

absl::StatusOr<std::vector<std::string>> List(const std::string& path) {
  absl::StatusOr<std::vector<std::string>> names = Disk().List(path);
  if (names.ok()) std::ranges::sort(*names);
  return names;
}

}  // namespace lockstep::kv::this_process::files
