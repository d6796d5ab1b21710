// DenyCalls makes system calls fail in a real process, to emulate a sandbox or an old kernel.
#ifndef LOCKSTEP_RUNTIME_POSIX_DENIED_CALLS_H_
#define LOCKSTEP_RUNTIME_POSIX_DENIED_CALLS_H_

#include <vector>

namespace lockstep::runtime {

// Makes these system calls (SYS_…) fail permanently with `error`, in this thread and in the threads and processes that
// it starts. Returns false if the kernel does not support that. [seccomp(2)]
bool DenyCalls(const std::vector<int>& calls, int error);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_DENIED_CALLS_H_
