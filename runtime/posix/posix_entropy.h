// The production Entropy: the operating system's.
#ifndef LOCKSTEP_RUNTIME_POSIX_POSIX_ENTROPY_H_
#define LOCKSTEP_RUNTIME_POSIX_POSIX_ENTROPY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "runtime/entropy.h"
#include "runtime/posix/system_calls.h"

namespace lockstep::runtime {

class PosixEntropy final : public Entropy {
 public:
  explicit PosixEntropy(SystemCalls& calls = SystemCalls::Kernel()) : calls_(calls) {}
  // A copy draws other numbers.
  PosixEntropy(const PosixEntropy& other) : PosixEntropy(other.calls_) {}
  // From any thread. After a fork only one of the two processes may go on with this object.
  uint64_t Draw() override;

 private:
  void Refill();

  SystemCalls& calls_;
  // A follower draws for each message of its leader, so the kernel is asked for several numbers at once: for 256 bytes,
  // the most that it always gives whole.
  std::mutex mutex_;
  std::array<uint64_t, 32> stock_{};  // Guarded by mutex_, as is the next.
  size_t left_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_POSIX_ENTROPY_H_
