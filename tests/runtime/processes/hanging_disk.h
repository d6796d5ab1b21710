// HangingDisk simulates a disk whose syncs sometimes hang, like a frozen file system or a stalled volume.
//
// Writes still succeed, as they do with a page cache. Only the calls that wait for the disk block.
#ifndef LOCKSTEP_TESTS_RUNTIME_PROCESSES_HANGING_DISK_H_
#define LOCKSTEP_TESTS_RUNTIME_PROCESSES_HANGING_DISK_H_

#include <atomic>
#include <chrono>
#include <cstdint>

#include "runtime/posix/system_calls.h"

namespace lockstep::tests {

class HangingDisk final : public runtime::SystemCalls {
 public:
  // Makes the disk hang for `time`, starting now. Thread-safe.
  void Hang(std::chrono::milliseconds time);

  ssize_t PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) override;
  int FDataSync(int fd) override;
  int FSync(int fd) override;
  int UringPeek(io_uring* ring, io_uring_cqe** completion) override;

 private:
  using Clock = std::chrono::steady_clock;
  bool hangs() const { return Clock::now().time_since_epoch().count() < until_; }
  void Wait() const;

  std::atomic<Clock::rep> until_{0};
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_RUNTIME_PROCESSES_HANGING_DISK_H_
