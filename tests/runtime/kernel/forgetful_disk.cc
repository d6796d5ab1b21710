#include "tests/runtime/kernel/forgetful_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>

namespace lockstep::tests {

ForgetfulDisk::Device& ForgetfulDisk::DeviceOf(int fd) {
  struct stat info {};
  fstat(fd, &info);
  return devices_[info.st_ino];
}

int ForgetfulDisk::Open(const char* path, int flags, mode_t mode) {
  const int fd = FaultyCalls::Open(path, flags, mode);
  const std::lock_guard lock(mutex_);
  if (fd >= 0 && (flags & O_TRUNC) != 0) DeviceOf(fd) = {};
  return fd;
}

void ForgetfulDisk::Note(int fd, off_t offset, ssize_t written) {
  const int error = errno;
  const std::lock_guard lock(mutex_);
  if (written > 0) DeviceOf(fd).dirty.emplace_back(offset, static_cast<size_t>(written));
  errno = error;
}

ssize_t ForgetfulDisk::PWrite(int fd, const void* data, size_t bytes, off_t offset) {
  const ssize_t written = FaultyCalls::PWrite(fd, data, bytes, offset);
  Note(fd, offset, written);
  return written;
}

ssize_t ForgetfulDisk::PWriteV(int fd, const iovec* pieces, int count, off_t offset) {
  const ssize_t written = FaultyCalls::PWriteV(fd, pieces, count, offset);
  Note(fd, offset, written);
  return written;
}

// Treats the write as synchronous (RWF_DSYNC), so the written bytes survive a simulated power loss.
ssize_t ForgetfulDisk::PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) {
  const ssize_t written = FaultyCalls::PWriteV2(fd, pieces, count, offset, flags & ~RWF_DSYNC);
  const int error = errno;
  const std::lock_guard lock(mutex_);
  if (written > 0) Keep(fd, DeviceOf(fd), offset, static_cast<size_t>(written));
  errno = error;
  return written;
}

void ForgetfulDisk::Keep(int fd, Device& device, off_t offset, size_t bytes) {
  struct stat info {};
  fstat(fd, &info);
  device.content.resize(std::max(device.content.size(), static_cast<size_t>(info.st_size)));
  // The descriptor may be write-only, so the file is reopened for reading.
  const std::string path = "/proc/self/fd/" + std::to_string(fd);
  const int reader = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (pread(reader, device.content.data() + offset, bytes, offset) < 0) device.content.clear();
  close(reader);
}

int ForgetfulDisk::Sync(int fd, bool fails) {
  const int error = errno;
  const std::lock_guard lock(mutex_);
  Device& device = DeviceOf(fd);
  const auto dirty = std::exchange(device.dirty, {});
  if (!fails) {
    Keep(fd, device, 0, 0);
    for (const auto& [offset, bytes] : dirty) Keep(fd, device, offset, bytes);
  }
  errno = error;
  return fails ? -1 : 0;
}

int ForgetfulDisk::FDataSync(int fd) {
  const bool fails = Fails("fdatasync", PathOf(fd));
  // An interrupted sync has no effect.
  return fails && errno == EINTR ? -1 : Sync(fd, fails);
}

int ForgetfulDisk::FSync(int fd) {
  const bool fails = Fails("fsync", PathOf(fd));
  return fails && errno == EINTR ? -1 : Sync(fd, fails);
}

void ForgetfulDisk::LosePower(const std::string& root) {
  const std::lock_guard lock(mutex_);
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root)) {
    if (!entry.is_regular_file()) continue;
    struct stat info {};
    stat(entry.path().c_str(), &info);
    Device& device = devices_[info.st_ino];
    device.dirty.clear();
    std::ofstream(entry.path(), std::ios::binary | std::ios::trunc) << device.content;
  }
}

}  // namespace lockstep::tests
