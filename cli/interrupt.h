// Ctrl-C, for verbs that end early with what they have.
#ifndef LOCKSTEP_CLI_INTERRUPT_H_
#define LOCKSTEP_CLI_INTERRUPT_H_

#include <atomic>

namespace lockstep::cli {

// From now on the first SIGINT or SIGTERM sets Interrupted(); a second one ends the program.
void CatchInterrupts();
// Is like CatchInterrupts, but a second SIGTERM does not end the program. `timeout` and job schedulers may send it both
// to the process and to its group, and the program must still save its result.
void CatchInterruptsAndRepeatedTermination();
const std::atomic<bool>& Interrupted();

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_INTERRUPT_H_
