// This header defines the types that a program uses with both a node and a client.
#ifndef LOCKSTEP_RUNTIME_DRIVER_OUTCOME_H_
#define LOCKSTEP_RUNTIME_DRIVER_OUTCOME_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace lockstep {

enum class Outcome : uint8_t {
  kOk,       // The request took effect exactly once.
  kRefused,  // The request has not taken effect and never will, so it is safe to repeat.
  kUnknown,  // The request takes effect at most once, but the caller could not find out whether it did.
};

// An Answer reports whether a request took effect, and carries its reply or its error.
struct Answer {
  Outcome outcome = Outcome::kRefused;
  absl::Status why;   // This status is OK if the outcome is kOk, and otherwise explains the failure.
  std::string reply;  // Holds the state machine's reply if the outcome is kOk.

  bool ok() const { return outcome == Outcome::kOk; }
};

enum class ReadLevel : uint8_t {
  kLinearizable,  // A quorum confirms, after the read began, that this node is still the leader.
  kLease,         // A leader with a valid lease skips the quorum's confirmation. This relies on bounded clock drift.
  kStale,         // A member answers from its own state, which may be behind.
};

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_DRIVER_OUTCOME_H_
