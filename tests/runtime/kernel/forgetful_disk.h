// ForgetfulDisk wraps real files so that only synced data survives a simulated power loss.
//
// Linux drops the dirty pages of a failed sync, so the next sync succeeds without making them durable. This class
// therefore tracks the device's copy of each file. A successful sync copies dirty bytes there. Bytes whose sync failed
// get there only if they are written again. Directory entries are durable immediately.
#ifndef LOCKSTEP_TESTS_RUNTIME_KERNEL_FORGETFUL_DISK_H_
#define LOCKSTEP_TESTS_RUNTIME_KERNEL_FORGETFUL_DISK_H_

#include <sys/types.h>

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "runtime/posix/faulty_calls.h"

namespace lockstep::tests {

class ForgetfulDisk final : public runtime::FaultyCalls {
 public:
  using FaultyCalls::FaultyCalls;

  int Open(const char* path, int flags, mode_t mode) override;
  ssize_t PWrite(int fd, const void* data, size_t bytes, off_t offset) override;
  ssize_t PWriteV(int fd, const iovec* pieces, int count, off_t offset) override;
  ssize_t PWriteV2(int fd, const iovec* pieces, int count, off_t offset, int flags) override;
  int FDataSync(int fd) override;
  int FSync(int fd) override;

  // Simulates a power loss: the files below `root` revert to the device's copy. Requires: none of them is open.
  void LosePower(const std::string& root);

 private:
  struct Device {
    std::string content;
    std::vector<std::pair<off_t, size_t>> dirty;  // Lists the ranges written since the last sync attempt.
  };
  Device& DeviceOf(int fd);  // The caller must hold `mutex_`.
  void Note(int fd, off_t offset, ssize_t written);
  int Sync(int fd, bool fails);
  static void Keep(int fd, Device& device, off_t offset, size_t bytes);

  std::mutex mutex_;
  std::map<ino_t, Device> devices_;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_RUNTIME_KERNEL_FORGETFUL_DISK_H_
