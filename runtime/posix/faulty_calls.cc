#include "runtime/posix/faulty_calls.h"

#include <fcntl.h>
#include <liburing.h>

#include <algorithm>
#include <cerrno>

#include "runtime/descriptors/directory_handle.h"

namespace lockstep::runtime {

bool FaultyCalls::Fails(std::string_view call, const std::string& path) const {
  const int error = Ask(call, WithDirectoryNames(path)).error;
  if (error != 0) errno = error;
  return error != 0;
}

std::string FaultyCalls::PathOf(int fd) {
  const std::lock_guard lock(mutex_);
  const auto at = paths_.find(fd);
  return at == paths_.end() ? "" : at->second;
}

int FaultyCalls::Open(const char* path, int flags, mode_t mode) {
  if (Fails((flags & O_DIRECT) != 0 ? "open_direct" : "open", path)) return -1;
  const int fd = SystemCalls::Open(path, flags, mode);
  const std::lock_guard lock(mutex_);
  if (fd >= 0) paths_[fd] = WithDirectoryNames(path);
  return fd;
}

int FaultyCalls::Stat(const char* path, struct stat* info) {
  return Fails("stat", path) ? -1 : SystemCalls::Stat(path, info);
}
int FaultyCalls::LStat(const char* path, struct stat* info) {
  return Fails("lstat", path) ? -1 : SystemCalls::LStat(path, info);
}
int FaultyCalls::ChMod(const char* path, mode_t mode) {
  return Fails("chmod", path) ? -1 : SystemCalls::ChMod(path, mode);
}
int FaultyCalls::MkDir(const char* path, mode_t mode) {
  return Fails("mkdir", path) ? -1 : SystemCalls::MkDir(path, mode);
}
int FaultyCalls::Rename(const char* from, const char* to) {
  return Fails("rename", from) ? -1 : SystemCalls::Rename(from, to);
}
int FaultyCalls::Unlink(const char* path) { return Fails("unlink", path) ? -1 : SystemCalls::Unlink(path); }
DIR* FaultyCalls::OpenDir(const char* path) { return Fails("opendir", path) ? nullptr : SystemCalls::OpenDir(path); }
// File systems need not report a directory entry's type. This override never does, which forces the caller to use stat.
dirent* FaultyCalls::ReadDir(DIR* folder) {
  if (Fails("readdir")) return nullptr;
  dirent* entry = SystemCalls::ReadDir(folder);
  if (entry != nullptr) entry->d_type = DT_UNKNOWN;
  return entry;
}

int FaultyCalls::Close(int fd) {
  const bool fails = Fails("close", PathOf(fd));
  const int error = errno;
  {
    const std::lock_guard lock(mutex_);
    paths_.erase(fd);
  }
  // Close the descriptor even when injecting a failure, as close(2) does on Linux.
  const int result = SystemCalls::Close(fd);
  if (fails) errno = error;
  return fails ? -1 : result;
}
int FaultyCalls::FStat(int fd, struct stat* info) {
  return Fails("fstat", PathOf(fd)) ? -1 : SystemCalls::FStat(fd, info);
}
int FaultyCalls::FChMod(int fd, mode_t mode) {
  return Fails("fchmod", PathOf(fd)) ? -1 : SystemCalls::FChMod(fd, mode);
}
int FaultyCalls::FLock(int fd, int operation) {
  return Fails("flock", PathOf(fd)) ? -1 : SystemCalls::FLock(fd, operation);
}
ssize_t FaultyCalls::PRead(int fd, void* out, size_t bytes, off_t offset) {
  const Fault fault = Ask("pread", PathOf(fd));
  if (fault.error == 0) return SystemCalls::PRead(fd, out, std::min(bytes, fault.bytes_max), offset);
  errno = fault.error;
  return -1;
}
ssize_t FaultyCalls::PWrite(int fd, const void* data, size_t bytes, off_t offset) {
  const Fault fault = Ask("pwrite", PathOf(fd));
  if (fault.error == 0) return SystemCalls::PWrite(fd, data, std::min(bytes, fault.bytes_max), offset);
  errno = fault.error;
  return -1;
}
ssize_t FaultyCalls::PWriteV(int fd, const iovec* pieces, int count, off_t offset) {
  const Fault fault = Ask("pwritev", PathOf(fd));
  errno = fault.error;
  if (fault.error != 0) return -1;
  if (fault.bytes_max == SIZE_MAX) return SystemCalls::PWriteV(fd, pieces, count, offset);
  return SystemCalls::PWrite(fd, pieces[0].iov_base, std::min(pieces[0].iov_len, fault.bytes_max), offset);
}
ssize_t FaultyCalls::PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) {
  return Fails("pwritev2", PathOf(fd)) ? -1 : SystemCalls::PWriteV2(fd, pieces, count, offset, flags);
}
int FaultyCalls::FAllocate(int fd, int mode, off_t offset, off_t bytes) {
  return Fails("fallocate", PathOf(fd)) ? -1 : SystemCalls::FAllocate(fd, mode, offset, bytes);
}
int FaultyCalls::FDataSync(int fd) { return Fails("fdatasync", PathOf(fd)) ? -1 : SystemCalls::FDataSync(fd); }
int FaultyCalls::FSync(int fd) { return Fails("fsync", PathOf(fd)) ? -1 : SystemCalls::FSync(fd); }

int FaultyCalls::UringInit(unsigned entries, io_uring* ring) {
  const int error = Ask("io_uring_setup").error;
  return error != 0 ? -error : SystemCalls::UringInit(entries, ring);
}
int FaultyCalls::UringSubmit(io_uring* ring) {
  const int error = Ask("io_uring_enter").error;
  return error != 0 ? -error : SystemCalls::UringSubmit(ring);
}
int FaultyCalls::UringPeek(io_uring* ring, io_uring_cqe** completion) {
  const int error = Ask("io_uring_peek").error;
  if (error != 0) return -error;
  const int result = SystemCalls::UringPeek(ring, completion);
  if (result != 0) return result;
  const Fault fault = Ask("io_uring_result");
  if (fault.error != 0) (*completion)->res = -fault.error;
  if ((*completion)->res > 0) {
    (*completion)->res = static_cast<int>(std::min<size_t>(static_cast<size_t>((*completion)->res), fault.bytes_max));
  }
  return 0;
}

int FaultyCalls::EpollCreate(int flags) { return Fails("epoll_create1") ? -1 : SystemCalls::EpollCreate(flags); }
int FaultyCalls::EpollCtl(int epoll_fd, int operation, int fd, epoll_event* event) {
  // Removing a descriptor from an epoll set needs no memory, so no failure is injected for that operation.
  const bool fails = operation != EPOLL_CTL_DEL && Fails("epoll_ctl");
  return fails ? -1 : SystemCalls::EpollCtl(epoll_fd, operation, fd, event);
}
int FaultyCalls::EpollWait(int epoll_fd, epoll_event* events, int events_max, int timeout_millis) {
  return Fails("epoll_wait") ? -1 : SystemCalls::EpollWait(epoll_fd, events, events_max, timeout_millis);
}
int FaultyCalls::EventFd(unsigned count, int flags) {
  return Fails("eventfd") ? -1 : SystemCalls::EventFd(count, flags);
}
int FaultyCalls::TimerFdCreate(clockid_t clock, int flags) {
  return Fails("timerfd_create") ? -1 : SystemCalls::TimerFdCreate(clock, flags);
}

int FaultyCalls::Socket(int family, int type, int protocol) {
  return Fails("socket") ? -1 : SystemCalls::Socket(family, type, protocol);
}
int FaultyCalls::Accept4(int fd, sockaddr* address, socklen_t* size, int flags) {
  return Fails("accept4") ? -1 : SystemCalls::Accept4(fd, address, size, flags);
}
int FaultyCalls::Connect(int fd, const sockaddr* address, socklen_t size) {
  return Fails("connect") ? -1 : SystemCalls::Connect(fd, address, size);
}
ssize_t FaultyCalls::Recv(int fd, void* out, size_t bytes, int flags) {
  const Fault fault = Ask("recv");
  if (fault.error == 0) return SystemCalls::Recv(fd, out, std::min(bytes, fault.bytes_max), flags);
  errno = fault.error;
  return -1;
}
ssize_t FaultyCalls::SendMsg(int fd, const msghdr* message, int flags) {
  const Fault fault = Ask("sendmsg");
  errno = fault.error;
  if (fault.error != 0) return -1;
  if (fault.bytes_max == SIZE_MAX || message->msg_iovlen == 0) return SystemCalls::SendMsg(fd, message, flags);
  iovec first = message->msg_iov[0];
  first.iov_len = std::min(first.iov_len, fault.bytes_max);
  msghdr less = *message;
  less.msg_iov = &first;
  less.msg_iovlen = 1;
  return SystemCalls::SendMsg(fd, &less, flags);
}

}  // namespace lockstep::runtime
