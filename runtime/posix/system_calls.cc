#include "runtime/posix/system_calls.h"

#include <fcntl.h>
#include <liburing.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "runtime/descriptors/directory_handle.h"
#include "runtime/descriptors/forks.h"
#include "runtime/descriptors/standard_streams.h"

namespace lockstep::runtime {

SystemCalls& SystemCalls::Kernel() {
  static auto* const kernel = new SystemCalls;  // The destructors of global variables may still use it.
  return *kernel;
}

int SystemCalls::Open(const char* path, int flags, mode_t mode) {
  return AvoidStandardStreams([=] { return open(path, flags, mode); });
}
int SystemCalls::Stat(const char* path, struct stat* info) { return stat(path, info); }
int SystemCalls::LStat(const char* path, struct stat* info) { return lstat(path, info); }
int SystemCalls::ChMod(const char* path, mode_t mode) { return chmod(path, mode); }
int SystemCalls::MkDir(const char* path, mode_t mode) { return mkdir(path, mode); }
int SystemCalls::Rename(const char* from, const char* to) { return rename(from, to); }
int SystemCalls::Unlink(const char* path) { return unlink(path); }
DIR* SystemCalls::OpenDir(const char* path) { return opendir(path); }
dirent* SystemCalls::ReadDir(DIR* folder) { return readdir(folder); }
int SystemCalls::CloseDir(DIR* folder) { return closedir(folder); }

int SystemCalls::Close(int fd) {
  ReleaseHidden(fd);
  return close(fd);
}
int SystemCalls::FStat(int fd, struct stat* info) { return fstat(fd, info); }
int SystemCalls::FChMod(int fd, mode_t mode) { return fchmod(fd, mode); }
int SystemCalls::FLock(int fd, int operation) { return flock(HideFromChildren(fd), operation); }
ssize_t SystemCalls::Read(int fd, void* out, size_t bytes) { return read(fd, out, bytes); }
ssize_t SystemCalls::Write(int fd, const void* data, size_t bytes) { return write(fd, data, bytes); }
ssize_t SystemCalls::PRead(int fd, void* out, size_t bytes, off_t offset) { return pread(fd, out, bytes, offset); }
ssize_t SystemCalls::PWrite(int fd, const void* data, size_t bytes, off_t offset) {
  return pwrite(fd, data, bytes, offset);
}
ssize_t SystemCalls::PWriteV(int fd, const iovec* pieces, int count, off_t offset) {
  return pwritev(fd, pieces, count, offset);
}
ssize_t SystemCalls::PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) {
  return pwritev2(fd, pieces, count, offset, flags);
}
int SystemCalls::FAllocate(int fd, int mode, off_t offset, off_t bytes) { return fallocate(fd, mode, offset, bytes); }
int SystemCalls::FAdvise(int fd, off_t offset, off_t bytes, int advice) {
  return posix_fadvise(fd, offset, bytes, advice);
}
int SystemCalls::FDataSync(int fd) { return fdatasync(fd); }
int SystemCalls::SyncFileRange(int fd, off_t offset, off_t bytes, unsigned flags) {
  return sync_file_range(fd, offset, bytes, flags);
}
int SystemCalls::FSync(int fd) { return fsync(fd); }

int SystemCalls::UringInit(unsigned entries, io_uring* ring) {
  FillStandardStreams();
  return io_uring_queue_init(entries, ring, 0);
}
int SystemCalls::UringSubmit(io_uring* ring) { return io_uring_submit(ring); }
int SystemCalls::UringPeek(io_uring* ring, io_uring_cqe** completion) { return io_uring_peek_cqe(ring, completion); }
int SystemCalls::UringWait(io_uring* ring, io_uring_cqe** completion) { return io_uring_wait_cqe(ring, completion); }

int SystemCalls::EpollCreate(int flags) {
  return AvoidStandardStreams([=] { return epoll_create1(flags); });
}
int SystemCalls::EpollCtl(int epoll_fd, int operation, int fd, epoll_event* event) {
  return epoll_ctl(epoll_fd, operation, fd, event);
}
int SystemCalls::EpollWait(int epoll_fd, epoll_event* events, int events_max, int timeout_millis) {
  return epoll_wait(epoll_fd, events, events_max, timeout_millis);
}
int SystemCalls::EventFd(unsigned count, int flags) {
  return AvoidStandardStreams([=] { return eventfd(count, flags); });
}
int SystemCalls::TimerFdCreate(clockid_t clock, int flags) {
  return AvoidStandardStreams([=] { return timerfd_create(clock, flags); });
}
int SystemCalls::TimerFdSetTime(int fd, int flags, const itimerspec* setting, itimerspec* previous) {
  return timerfd_settime(fd, flags, setting, previous);
}
int SystemCalls::ClockGetTime(clockid_t clock, timespec* time) { return clock_gettime(clock, time); }
ssize_t SystemCalls::GetRandom(void* out, size_t bytes, unsigned flags) { return getrandom(out, bytes, flags); }

int SystemCalls::Socket(int family, int type, int protocol) {
  return HideFromChildren(AvoidStandardStreams([=] { return socket(family, type, protocol); }));
}
int SystemCalls::Bind(int fd, const sockaddr* address, socklen_t size) { return bind(fd, address, size); }
int SystemCalls::Listen(int fd, int backlog) { return listen(fd, backlog); }
int SystemCalls::Accept4(int fd, sockaddr* address, socklen_t* size, int flags) {
  return HideFromChildren(AvoidStandardStreams([=] { return accept4(fd, address, size, flags); }));
}
int SystemCalls::Connect(int fd, const sockaddr* address, socklen_t size) { return connect(fd, address, size); }
ssize_t SystemCalls::Recv(int fd, void* out, size_t bytes, int flags) { return recv(fd, out, bytes, flags); }
ssize_t SystemCalls::SendMsg(int fd, const msghdr* message, int flags) { return sendmsg(fd, message, flags); }
int SystemCalls::GetSockOpt(int fd, int level, int name, void* value, socklen_t* size) {
  return getsockopt(fd, level, name, value, size);
}
int SystemCalls::SetSockOpt(int fd, int level, int name, const void* value, socklen_t size) {
  return setsockopt(fd, level, name, value, size);
}

bool IsUnsupported(int error) { return error == ENOSYS || error == EOPNOTSUPP || error == EPERM || error == EINVAL; }

absl::Status ErrnoStatus(int error, const std::string& path, std::string_view what) {
  std::string text = absl::StrCat(WithDirectoryNames(path), ": cannot ", std::string(what), ": ",
                                  std::generic_category().message(error));
  if (error == EFBIG) text += " (the file system's limit, or this process's: ulimit -f)";
  if (error == EDQUOT || error == EFBIG) return absl::ResourceExhaustedError(text);
  const absl::StatusCode code = absl::ErrnoToStatusCode(error);
  // Callers act on these codes, so a missing device must not pass for a missing file, nor a stale NFS handle for a
  // procedure that was cut short.
  const bool misleads = code == absl::StatusCode::kAborted || code == absl::StatusCode::kCancelled ||
                        (code == absl::StatusCode::kNotFound && error != ENOENT);
  return absl::Status(misleads ? absl::StatusCode::kUnavailable : code, text);
}

}  // namespace lockstep::runtime
