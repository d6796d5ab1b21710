// RunWithAnswers simulates the key-value store with members that record their responses, and checks those responses.
#ifndef LOCKSTEP_TESTS_RECORDING_ANSWERED_RUN_H_
#define LOCKSTEP_TESTS_RECORDING_ANSWERED_RUN_H_

#include <cstdint>
#include <functional>
#include <string>

#include "sim/run.h"
#include "spec/linearizability/revisions.h"
#include "traces/trace.pb.h"

namespace lockstep::sim {

struct AnsweredRun {
  std::string wrong;      // Describes the first contradiction, and is empty if there is none.
  std::string violation;  // Describes a violation in the run itself, or why the recordings are unusable.
  linearizability::RevisionTotals totals;
};

// Writes the recordings to `directory`. `checks` selects the run's own checks. For `plant`, see RecordedRun.
AnsweredRun RunWithAnswers(uint64_t seed, const std::string& directory, const Checks& checks,
                           std::function<void(traces::proto::Told& told)> plant = nullptr);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_TESTS_RECORDING_ANSWERED_RUN_H_
