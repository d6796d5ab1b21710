// Isolated wraps a Runner so that each simulator run executes in a separate worker process.
//
// A crash or an endless loop in a user's state machine then becomes a violation like any other. The caller's Choices
// and Observer see the run up to that point, so it can be recorded, replayed and shrunk without special cases.
#ifndef LOCKSTEP_CLI_ISOLATION_ISOLATED_RUNNER_H_
#define LOCKSTEP_CLI_ISOLATION_ISOLATED_RUNNER_H_

#include "cli/isolation/worker_process.h"
#include "sim/run.h"

namespace lockstep::cli {

struct IsolationOptions {
  WorkerOptions worker;
  // If true, the first run that hangs lowers the stall timeout for all later runs, to ten times the duration of that
  // run's slowest completed call, but not below 0.1 s. Shrinking needs this, because every attempt that reproduces
  // the hang takes the whole timeout.
  bool lowers_limit_after_hang = false;
};

// Returns a runner that gives the results of `run`, except that a run may also violate
//   NoCrashProp:          its process died;
//   CallsReturnProp:      it stalled (worker_process.h), or drew millions of random numbers in one call of user code;
//   TestExpectationsProp: a GoogleTest expectation failed within it, which the test would otherwise not notice.
// Changes that a run makes to the memory of the process are lost. Only the stacks that may call a user's code are
// isolated.
sim::Runner Isolated(sim::Runner run, const IsolationOptions& options);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ISOLATION_ISOLATED_RUNNER_H_
