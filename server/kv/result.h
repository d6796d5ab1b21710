// Result is what a call of the key-value API returns: a value or an error, and whether the call took effect.
#ifndef LOCKSTEP_SERVER_KV_RESULT_H_
#define LOCKSTEP_SERVER_KV_RESULT_H_

#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/outcome.h"

namespace lockstep::kv {

// Every failed read has the outcome kRefused.
using lockstep::Outcome;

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
