// SystemCalls is the interface through which the runtime makes all system calls.
//
// Each method has the arguments, result and errno of the system call of the same name. This class calls the kernel, and
// tests override it (faulty_calls.h). Code that has an event loop uses the loop's `calls()`.
#ifndef LOCKSTEP_RUNTIME_POSIX_SYSTEM_CALLS_H_
#define LOCKSTEP_RUNTIME_POSIX_SYSTEM_CALLS_H_

#include <dirent.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <time.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"

struct io_uring;
struct io_uring_cqe;

namespace lockstep::runtime {

// All functions may be called from any thread.
class SystemCalls {
 public:
  virtual ~SystemCalls() = default;

  // Returns the instance that calls the kernel.
  static SystemCalls& Kernel();

  // ---- Paths and directories.
  virtual int Open(const char* path, int flags, mode_t mode);
  virtual int Stat(const char* path, struct stat* info);
  virtual int LStat(const char* path, struct stat* info);
  virtual int ChMod(const char* path, mode_t mode);
  virtual int MkDir(const char* path, mode_t mode);
  virtual int Rename(const char* from, const char* to);
  virtual int Unlink(const char* path);
  virtual DIR* OpenDir(const char* path);
  virtual dirent* ReadDir(DIR* folder);
  virtual int CloseDir(DIR* folder);

  // ---- Open files.
  virtual int Close(int fd);
  virtual int FStat(int fd, struct stat* info);
  virtual int FChMod(int fd, mode_t mode);
  virtual int FLock(int fd, int operation);
  virtual ssize_t Read(int fd, void* out, size_t bytes);
  virtual ssize_t Write(int fd, const void* data, size_t bytes);
  virtual ssize_t PRead(int fd, void* out, size_t bytes, off_t offset);
  virtual ssize_t PWrite(int fd, const void* data, size_t bytes, off_t offset);
  virtual ssize_t PWriteV(int fd, const iovec* pieces, int count, off_t offset);
  virtual ssize_t PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags);
  virtual int FAllocate(int fd, int mode, off_t offset, off_t bytes);
  virtual int FAdvise(int fd, off_t offset, off_t bytes, int advice);
  virtual int FDataSync(int fd);
  virtual int SyncFileRange(int fd, off_t offset, off_t bytes, unsigned flags);
  virtual int FSync(int fd);

  // ---- io_uring, through liburing. These return a negated errno on failure.
  virtual int UringInit(unsigned entries, io_uring* ring);
  virtual int UringSubmit(io_uring* ring);
  virtual int UringPeek(io_uring* ring, io_uring_cqe** completion);
  virtual int UringWait(io_uring* ring, io_uring_cqe** completion);

  // ---- Polling, time and random numbers.
  virtual int EpollCreate(int flags);
  virtual int EpollCtl(int epoll_fd, int operation, int fd, epoll_event* event);
  virtual int EpollWait(int epoll_fd, epoll_event* events, int events_max, int timeout_millis);
  virtual int EventFd(unsigned count, int flags);
  virtual int TimerFdCreate(clockid_t clock, int flags);
  virtual int TimerFdSetTime(int fd, int flags, const itimerspec* setting, itimerspec* previous);
  virtual int ClockGetTime(clockid_t clock, timespec* time);
  virtual ssize_t GetRandom(void* out, size_t bytes, unsigned flags);

  // ---- Sockets.
  virtual int Socket(int family, int type, int protocol);
  virtual int Bind(int fd, const sockaddr* address, socklen_t size);
  virtual int Listen(int fd, int backlog);
  virtual int Accept4(int fd, sockaddr* address, socklen_t* size, int flags);
  virtual int Connect(int fd, const sockaddr* address, socklen_t size);
  virtual ssize_t Recv(int fd, void* out, size_t bytes, int flags);
  virtual ssize_t SendMsg(int fd, const msghdr* message, int flags);
  virtual int GetSockOpt(int fd, int level, int name, void* value, socklen_t* size);
  virtual int SetSockOpt(int fd, int level, int name, const void* value, socklen_t size);
};

// Returns true if `error` can mean that the kernel or the file system lacks the call, or that a sandbox forbids it. The
// caller should then use a fallback.
bool IsUnsupported(int error);

// Returns a status such as "PATH: cannot WHAT: No space left on device", with the code that matches `error`. The code
// is NotFound only for ENOENT, and never Aborted, Cancelled or DataLoss.
absl::Status ErrnoStatus(int error, const std::string& path, std::string_view what);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_SYSTEM_CALLS_H_
