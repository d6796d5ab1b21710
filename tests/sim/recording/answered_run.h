// RunWithAnswers simulates the key-value store with members that record their responses, and checks those responses.
#ifndef LOCKSTEP_TESTS_SIM_RECORDING_ANSWERED_RUN_H_
#define LOCKSTEP_TESTS_SIM_RECORDING_ANSWERED_RUN_H_

#include <cstdint>
#include <functional>
#include <string>

#include "sim/run.h"
#include "spec/linearizability/revisions.h"
#include "traces/trace.pb.h"

namespace lockstep::sim {

struct AnsweredRun {
  std::string wrong;      // Describes the first non-linearizable response, and is empty if there is none.
  std::string violation;  // Describes a violation that the simulator found, or why the recordings are unusable.
  linearizability::RevisionTotals totals;
};

// Simulates `seed` and writes the recordings to `directory`. `checks` selects which of the simulator's own checks are
// on. If `plant` is set, it corrupts responses before they are recorded.
AnsweredRun RunWithAnswers(uint64_t seed, const std::string& directory, const Checks& checks,
                           std::function<void(traces::proto::Told& told)> plant = nullptr);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_TESTS_SIM_RECORDING_ANSWERED_RUN_H_
