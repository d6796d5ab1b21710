// FaultyCalls injects errors, short reads and writes, and delays into system calls.
//
// One function decides the fault of every call, so a test can state its fault in one line, or enumerate all faults.
#ifndef LOCKSTEP_RUNTIME_POSIX_FAULTY_CALLS_H_
#define LOCKSTEP_RUNTIME_POSIX_FAULTY_CALLS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/posix/system_calls.h"

namespace lockstep::runtime {

struct Fault {
  int error = 0;                // The call fails with this errno; 0 lets it run.
  size_t bytes_max = SIZE_MAX;  // The call reads or writes at most this many bytes.
};

class FaultyCalls : public SystemCalls {
 public:
  // Returns the fault for one call, given its name ("pwrite") and the path that it affects ("" if none). To delay the
  // call, block in this function. The function may be called from several threads concurrently.
  using Decide = std::function<Fault(std::string_view call, const std::string& path)>;
  explicit FaultyCalls(Decide decide) : decide_(std::move(decide)) {}

  // The Decide callback receives this call under the name "open", or "open_direct" if O_DIRECT is set.
  int Open(const char* path, int flags, mode_t mode) override;
  int Stat(const char* path, struct stat* info) override;
  int LStat(const char* path, struct stat* info) override;
  int ChMod(const char* path, mode_t mode) override;
  int MkDir(const char* path, mode_t mode) override;
  int Rename(const char* from, const char* to) override;
  int Unlink(const char* path) override;
  DIR* OpenDir(const char* path) override;
  dirent* ReadDir(DIR* folder) override;

  int Close(int fd) override;
  int FStat(int fd, struct stat* info) override;
  int FChMod(int fd, mode_t mode) override;
  int FLock(int fd, int operation) override;
  ssize_t PRead(int fd, void* out, size_t bytes, off_t offset) override;
  ssize_t PWrite(int fd, const void* data, size_t bytes, off_t offset) override;
  ssize_t PWriteV(int fd, const iovec* pieces, int count, off_t offset) override;
  ssize_t PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) override;
  int FAllocate(int fd, int mode, off_t offset, off_t bytes) override;
  int FDataSync(int fd) override;
  int FSync(int fd) override;

  // The Decide callback receives these calls under the names "io_uring_setup", "io_uring_enter" and "io_uring_peek".
  // For the last, EAGAIN means that nothing has completed. A fault for "io_uring_result" changes the result of a
  // request that the kernel has already performed.
  int UringInit(unsigned entries, io_uring* ring) override;
  int UringSubmit(io_uring* ring) override;
  int UringPeek(io_uring* ring, io_uring_cqe** completion) override;

  int EpollCreate(int flags) override;
  int EpollCtl(int epoll_fd, int operation, int fd, epoll_event* event) override;
  int EpollWait(int epoll_fd, epoll_event* events, int events_max, int timeout_millis) override;
  int EventFd(unsigned count, int flags) override;
  int TimerFdCreate(clockid_t clock, int flags) override;

  int Socket(int family, int type, int protocol) override;
  int Accept4(int fd, sockaddr* address, socklen_t* size, int flags) override;
  int Connect(int fd, const sockaddr* address, socklen_t size) override;
  ssize_t Recv(int fd, void* out, size_t bytes, int flags) override;
  ssize_t SendMsg(int fd, const msghdr* message, int flags) override;

 protected:
  // Returns true and sets errno if the call is to fail.
  bool Fails(std::string_view call, const std::string& path = "") const;
  std::string PathOf(int fd);

 private:
  Fault Ask(std::string_view call, const std::string& path = "") const { return decide_(call, path); }

  const Decide decide_;
  std::mutex mutex_;
  std::map<int, std::string> paths_;  // Maps open descriptors to their paths. `mutex_` guards it.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_FAULTY_CALLS_H_
