// The crash handler is the signal handler of a worker process. It prints a stack trace before the process dies.
#ifndef LOCKSTEP_CLI_ISOLATION_CRASH_HANDLER_H_
#define LOCKSTEP_CLI_ISOLATION_CRASH_HANDLER_H_

#include <atomic>
#include <string>

namespace lockstep::cli {

// Loads the unwinder, which a signal handler cannot do safely. Call it before the fork.
void PrepareCrashHandler();

// Handles the fatal signals of this process, including the overflow of this thread's stack, and disables core dumps.
// The handler stores the signal's number in `signal`, prints the stack to standard error if `prints_stack`, and lets
// the signal end the process.
void InstallCrashHandler(std::atomic<int>& signal, bool prints_stack);

// Returns a signal's name and its usual causes.
std::string DescribeSignal(int signal);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ISOLATION_CRASH_HANDLER_H_
