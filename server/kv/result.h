// Result is what a call of the key-value API returns: a value or an error, and whether the call took effect.
#ifndef LOCKSTEP_SERVER_KV_RESULT_H_
#define LOCKSTEP_SERVER_KV_RESULT_H_

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace lockstep::kv {

enum class Outcome : uint8_t {
  kOk,       // The call took effect exactly once.
  kRefused,  // The call had no effect and never will, so it is safe to repeat. Every failed read has this outcome.
  kUnknown,  // The call may have taken effect, or may still do so.
};

struct Failure {
  absl::Status status;
  Outcome outcome = Outcome::kRefused;
};

// Empty is the value of a call that returns nothing.
struct Empty {};

template <typename T>
class [[nodiscard]] Result : public absl::StatusOr<T> {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(T value) : absl::StatusOr<T>(std::move(value)) {}
  // Requires: the status is not OK.
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(Failure failure) : absl::StatusOr<T>(std::move(failure.status)), outcome_(failure.outcome) {}

  Outcome outcome() const { return outcome_; }
  Failure failure() const { return {this->status(), outcome_}; }

 private:
  Outcome outcome_ = Outcome::kOk;
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_KV_RESULT_H_
