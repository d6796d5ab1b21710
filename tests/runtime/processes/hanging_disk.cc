#include "tests/runtime/processes/hanging_disk.h"

#include <sys/uio.h>

#include <cerrno>
#include <thread>

namespace lockstep::tests {
namespace {

constexpr std::chrono::milliseconds kLook(1);

}  // namespace

void HangingDisk::Hang(std::chrono::milliseconds time) { until_ = (Clock::now() + time).time_since_epoch().count(); }

void HangingDisk::Wait() const {
  while (hangs()) std::this_thread::sleep_for(kLook);
}

ssize_t HangingDisk::PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) {
  if ((flags & RWF_DSYNC) != 0) Wait();
  return SystemCalls::PWriteV2(fd, pieces, count, offset, flags);
}

int HangingDisk::FDataSync(int fd) {
  Wait();
  return SystemCalls::FDataSync(fd);
}

int HangingDisk::FSync(int fd) {
  Wait();
  return SystemCalls::FSync(fd);
}

// Reports no io_uring completions while the disk hangs. The ring stays readable, so the event loop polls again
// immediately. The sleep keeps that busy loop from starving other threads.
int HangingDisk::UringPeek(io_uring* ring, io_uring_cqe** completion) {
  if (!hangs()) return SystemCalls::UringPeek(ring, completion);
  std::this_thread::sleep_for(kLook);
  return -EAGAIN;
}

}  // namespace lockstep::tests
