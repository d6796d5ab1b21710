// A KeptRun is a run of an adapter with all of its lines. The simulator is deterministic even if the library is not, so
// the kept responses yield the same run again, without any process.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_KEPT_RUN_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_KEPT_RUN_H_

#include <optional>

#include "extras/adapters/adapter_cluster.h"

namespace lockstep::sim::adapter {

struct KeptRun {
  Scenario scenario;  // The run's choices come from the seed of this scenario.
  Checks checks;
  Transcript transcript;
  RunResult result;
  bool has_met_other_process = false;  // The run has been repeated with another process for each node.
};

KeptRun RunAndKeep(Adapter& adapter, const Scenario& scenario, Choices& choices, RunSettings settings);

// Shows `run` to `observer`, and returns its result. `choices` must be unused, and come from the run's seed.
RunResult PlayBack(Adapter& adapter, const KeptRun& run, Choices& choices, Observer* observer);

// Runs the library through `run` again, and returns the first difference, if there is one. The violation of `run` is
// then marked as not repeatable. If only the repetition has a violation, it replaces `run`.
std::optional<Violation> CheckRepetition(Adapter& adapter, KeptRun& run, NewProcesses new_processes);

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_KEPT_RUN_H_
