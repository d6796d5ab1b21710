// Checks a trace's recorded steps without running them, for traces that this build no longer reproduces.
//
// A trace holds every client operation, and a summary of the node's state after each step. That is enough to check
// linearizability, and those Raft safety properties that depend only on terms and indices. It is not enough to check
// refinement of the specification.
#ifndef LOCKSTEP_SIM_RECORDING_RECORDED_CHECK_H_
#define LOCKSTEP_SIM_RECORDING_RECORDED_CHECK_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::sim {

struct RecordedCheck {
  struct Violation {
    std::string property;
    uint64_t step = 0;
    std::string evidence;
  };
  uint64_t steps = 0;
  bool history_is_checked = false;     // The history is checked only if the clients operate on registers.
  std::optional<Violation> violation;  // Only the first violation is kept.
};

// Checks the trace at `path`. Returns the errors of traces::Reader.
absl::StatusOr<RecordedCheck> CheckRecordedSteps(const std::string& path);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RECORDING_RECORDED_CHECK_H_
