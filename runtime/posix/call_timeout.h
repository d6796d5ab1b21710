// CallTimeout is the time that a call may take. Any std::chrono duration converts to it.
#ifndef LOCKSTEP_RUNTIME_POSIX_CALL_TIMEOUT_H_
#define LOCKSTEP_RUNTIME_POSIX_CALL_TIMEOUT_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace lockstep {

class CallTimeout {
 public:
  // A longer timeout is cut to this value, about a century, so that adding the current time cannot overflow.
  static constexpr int64_t kMicrosMax = int64_t{3'000'000'000} * 1'000'000;

  // A duration that is not positive expires at once.
  template <typename Rep, typename Period>
  constexpr CallTimeout(std::chrono::duration<Rep, Period> duration)  // NOLINT(google-explicit-constructor)
      : micros_(static_cast<int64_t>(
            std::clamp<double>(std::chrono::duration<double, std::micro>(duration).count(), 1, kMicrosMax))) {}

  constexpr int64_t micros() const { return micros_; }

 private:
  int64_t micros_;
};

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_POSIX_CALL_TIMEOUT_H_
