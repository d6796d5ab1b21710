// CpusAllowed determines how many threads a subcommand runs by default.
#ifndef LOCKSTEP_CLI_CPUS_H_
#define LOCKSTEP_CLI_CPUS_H_

#include <cstdint>
#include <string>

namespace lockstep::cli {

// Returns the number of CPUs that this process can keep busy, which is at least 1. It is the smallest of the size of
// its affinity mask and the CPU limits of its cgroups, which are rounded up. `root` is a prefix for /proc and /sys.
uint32_t CpusAllowed(const std::string& root = "");

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CPUS_H_
