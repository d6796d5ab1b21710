// Finds out how much memory this process may use.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_

#include <cstdint>
#include <string>

namespace lockstep::runtime {

// Returns the smallest of the machine's memory, RLIMIT_DATA, RLIMIT_AS and the limits of the process's cgroup and its
// ancestors, in bytes. `root` is the directory that holds proc/ and sys/.
uint64_t MemoryLimit(const std::string& root = "");

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_
