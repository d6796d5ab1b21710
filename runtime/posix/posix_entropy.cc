#include "runtime/posix/posix_entropy.h"

#include <cerrno>
#include <utility>

#include "core/check.h"
#include "runtime/posix/simulator.h"

namespace lockstep::runtime {

uint64_t PosixEntropy::Draw() {
  if (Simulator* const simulator = Simulator::Current()) return simulator->DrawEntropy();
  const std::lock_guard lock(mutex_);
  if (left_ == 0) {
    Refill();
    left_ = stock_.size();
  }
  return std::exchange(stock_[--left_], 0);
}

void PosixEntropy::Refill() {
  ssize_t count = 0;
  do {
    count = calls_.GetRandom(stock_.data(), sizeof stock_, 0);
  } while (count < 0 && errno == EINTR);
  LOCKSTEP_CHECK(count == static_cast<ssize_t>(sizeof stock_));
}

}  // namespace lockstep::runtime
